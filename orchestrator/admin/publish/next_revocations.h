/* next_revocations: builds the next status's lists of revoked devices and withdrawn envelopes, in its text and its
 * parts. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_NEXT_REVOCATIONS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_NEXT_REVOCATIONS_H

#include "common/documents/revoked.h"

/* Selects the entries to drop, which needs the root threshold. Either function may be NULL. */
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
    bool has_counted;
    uint32_t row_counts[PARTS_MAX]; /* of each part, if the list had as many parts as possible */
    struct buf kept, added;         /* rows */
    struct err *err;                /* receives the errors of all calls */
};

/* Copies the devices and withdrawals in last's text to `next`, which must have space for
 * STATUS_LISTED_MAX revocations and as many withdrawals. last and drops may be NULL. Call next_revocations_done also
 * after a failure.
 *
 * All functions may return ERR_FULL (the message says what to do), ERR_DOCUMENTS (parts of `last` are missing) and
 * ERR_NOMEM. */
MUST_CHECK int next_revocations_init(struct next_revocations *r, const struct document *last,
                                     const struct revoked_drops *drops, struct status *next, struct err *err);
MUST_CHECK int next_revocations_device(struct next_revocations *r, const char *id);
/* Call it at most once for each envelope. */
MUST_CHECK int next_revocations_withdraw(struct next_revocations *r, const struct withdrawal *w);
/* Returns the next status's parts, owned by the caller, or NULL. If they are unchanged, last's parts are reused
 * without being read. */
MUST_CHECK int next_revocations_parts(struct next_revocations *r, struct parts **ret);
void next_revocations_done(struct next_revocations *r);

#endif
