/* next_revocations: the devices that the next status revokes and the envelopes that it withdraws, in text and parts. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_NEXT_REVOCATIONS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_NEXT_REVOCATIONS_H

#include "common/documents/revoked.h"

/* What the root threshold takes back; either may be NULL. */
struct revoked_drops {
    bool (*device)(void *arg, const char *id);
    bool (*withdrawal)(void *arg, const struct withdrawal *w);
    void *arg;
    bool moves; /* a long text goes into parts */
};

struct next_revocations {
    const struct document *last;
    struct status *next;
    const struct revoked_drops *drops;
    bool has_changed_parts;
    struct buf kept, added; /* rows */
    struct err *err;        /* of all calls */
};

/* next: has its level, and room for STATUS_LISTED_MAX revocations and as many withdrawals; gets the devices and
 * withdrawals that last's text lists. last and drops may be NULL. next_revocations_done after a failure too.
 * Errors of all: ERR_FULL says what to do; ERR_DOCUMENTS: parts of last are needed and missing; ERR_NOMEM. */
MUST_CHECK int next_revocations_init(struct next_revocations *r, const struct document *last,
                                     const struct revoked_drops *drops, struct status *next, struct err *err);
MUST_CHECK int next_revocations_device(struct next_revocations *r, const char *id);
MUST_CHECK int next_revocations_withdraw(struct next_revocations *r,
                                         const struct withdrawal *w); /* each envelope once */
/* The next one's parts, the caller's, or NULL. If nothing in them changes they are last's, and none is read. */
MUST_CHECK int next_revocations_parts(struct next_revocations *r, struct parts **ret);
void next_revocations_done(struct next_revocations *r);

#endif
