/* expiry: finds the documents that expire soon, and words the warnings. The caller passes in the time.
 *
 * Warnings are due 14 days, 3 days and 1 day before expiry, but only within the second half of a document's lifetime.
 * So a status that lives three days and is renewed twice a day causes no warning. A document that lives too briefly for
 * any of these steps gets a warning when a quarter of its lifetime is left. */
#ifndef ENFILADE_DOCUMENTS_EXPIRY_H
#define ENFILADE_DOCUMENTS_EXPIRY_H

#include "common/documents/expiry_advice.h"
#include "common/documents/shelf.h"

enum expiry_step { EXPIRY_FAR, EXPIRY_DAYS_14, EXPIRY_DAYS_3, EXPIRY_DAY_1, EXPIRY_OVER }; /* by urgency */

enum expiry_step expiry_step(uint64_t issued_ms, uint64_t expires_ms, uint64_t now_ms);

/* Calls `expiring` for every document that is in use and past EXPIRY_FAR: the root, roster, inventory, status, current
 * policies that are not halted, and the newest generation of each envelope unless it is withdrawn. d is borrowed. */
void expiry_each(const struct shelf *s, uint64_t now_ms,
                 void (*expiring)(void *arg, const struct document *d, enum expiry_step step), void *arg);

/* The subject of a warning. It is a document, or a certificate with version 0 and the type "device" or
 * "device-ca" (listed in the root). */
struct expiry_item {
    const char *type, *name;
    uint64_t version, expires_ms;
};
#define EXPIRY_POLICY_END "policy-end"       /* a policy with an end date, which no renewal postpones */
#define EXPIRY_ENVELOPE_MORE "envelope-more" /* summarises further envelopes; `version` is their number */
#define EXPIRY_COLLATERAL "collateral"       /* for the collateral types, see common/collateral */
#define EXPIRY_COLLATERAL_MORE "collateral-more"
#define EXPIRY_COLLATERAL_MISSING "collateral-missing"
#define EXPIRY_TCB_RECOVERY "tcb-recovery"
#define EXPIRY_REMEDY_MAX 160
#define EXPIRY_MESSAGE_MAX 480
struct expiry_item expiry_item_of(const struct document *d);                  /* borrows from d */
void expiry_remedy(const struct expiry_item *i, char ret[EXPIRY_REMEDY_MAX]); /* the command that renews it, if any */
/* Writes a warning such as "the status document, version 3, expires at 2026-11-24T19:00:00Z: renew it with `…`".
 * Nodes and workloads cannot tell how their network is run, so it names the commands for both ways. */
void expiry_message(const struct expiry_item *i, uint64_t now_ms, char ret[EXPIRY_MESSAGE_MAX]);
/* The same two for a configuration that is known to be connected. */
void expiry_connected_remedy(const struct expiry_item *i, char ret[EXPIRY_REMEDY_MAX]);
void expiry_connected_message(const struct expiry_item *i, uint64_t now_ms, char ret[EXPIRY_MESSAGE_MAX]);
#endif
