/* expiry: which documents end soon, and how soon it is time to say so. Pure: time is passed in.
 *
 * Steps are 14 days, 3 days and 1 day ahead, as far as they lie in the second half of the document's own time: a status
 * that lives three days, renewed twice a day, is no news three days ahead. What lives too briefly for any of them is
 * said in its last quarter. */
#ifndef ENFILADE_DOCUMENTS_EXPIRY_H
#define ENFILADE_DOCUMENTS_EXPIRY_H

#include "common/documents/shelf.h"

enum expiry_step { EXPIRY_FAR, EXPIRY_DAYS_14, EXPIRY_DAYS_3, EXPIRY_DAY_1, EXPIRY_OVER }; /* each more urgent */

enum expiry_step expiry_step(uint64_t issued_ms, uint64_t expires_ms, uint64_t now_ms);

/* Calls `ending` for every document that is in use and no longer EXPIRY_FAR: root, roster, inventory, status, policies
 * in force, the newest of each owner's envelopes unless it is withdrawn. d is borrowed. */
void expiry_each(const struct shelf *s, uint64_t now_ms,
                 void (*ending)(void *arg, const struct document *d, enum expiry_step step), void *arg);

/* What ends, for those who say so: a document, or a certificate: "device", "device-ca" (of the root), "identity" (a
 * node's own); these have version 0. */
struct expiry_item {
    const char *type, *name;
    uint64_t version, expires_ms;
};
#define EXPIRY_ENVELOPE_MORE "envelope-more" /* stands for as many as its version says */
#define EXPIRY_COLLATERAL "collateral"       /* these types too: common/collateral/collateral_expiry.h */
#define EXPIRY_COLLATERAL_MORE "collateral-more"
#define EXPIRY_COLLATERAL_MISSING "collateral-missing"
#define EXPIRY_REMEDY_MAX 160
#define EXPIRY_MESSAGE_MAX 480
void expiry_remedy(const struct expiry_item *i, char ret[EXPIRY_REMEDY_MAX]); /* the command that renews it, if any */
/* "the status document, version 3, expires at 2026-11-24T19:00:00Z: renew it with `…`; without it nothing is …" */
void expiry_message(const struct expiry_item *i, uint64_t now_ms, char ret[EXPIRY_MESSAGE_MAX]);

#endif
