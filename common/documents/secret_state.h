/* secret_state: decides which versions of a secret are readable, and which one is current.
 *
 * A version has a generation and an origin. The origin is the generation in which its value was stored, so the two
 * differ only after a reseal. The current version is the one with the highest origin, and then the highest generation,
 * that is not removed. After a rollback, only the value that the record names and values that were stored later count.
 * If that version is withdrawn, there is no current one: an older value never stands in for it.
 *
 * Nodes, workloads and commands all use these functions. They do no I/O. */
#ifndef ENFILADE_DOCUMENTS_SECRET_STATE_H
#define ENFILADE_DOCUMENTS_SECRET_STATE_H

#include "common/documents/types.h"

struct secret_version {
    uint64_t generation, origin;
};

struct secret_state { /* zeroed, every version is readable */
    uint64_t number;  /* of the record, or 0 */
    struct secret_bounds bounds;
    uint64_t current, as_of;
    uint64_t blocked_below; /* the status withdraws the generations below it */
};

enum secret_access {
    SECRET_READABLE,
    SECRET_REMOVED,   /* by the record; `secret restore` undoes this until the nodes have deleted it */
    SECRET_WITHDRAWN, /* likewise */
    SECRET_BLOCKED,   /* only by the status; nodes keep it, and the root role can lift the withdrawal */
};

/* Reads a secret's state from the status and the owner's record, which may both be NULL. Returns ERR_DOCUMENTS if a
 * part of the status is missing, which never happens at a node. *ret then still has what the record says. */
MUST_CHECK int secret_state_read(const struct document *status, const struct document *record,
                                 const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                                 struct secret_state *ret, struct err *err);
struct secret_version secret_version_of(const struct document *envelope);
/* Finds the origin in an envelope's text, which is much faster than parsing it. ERR_FORMAT. */
MUST_CHECK int secret_version_read_origin(struct bytes text, uint64_t generation, uint64_t *ret, struct err *err);
enum secret_access secret_state_access(const struct secret_state *s, struct secret_version v);
/* Returns true if the owner has removed or withdrawn it. Only such a version is ever deleted. */
bool secret_state_is_closed(const struct secret_state *s, struct secret_version v);

/* Returns true if `v` is a better candidate for the current version than `best`, which is zero at first. The best of
 * all versions is current if it is readable. */
bool secret_state_prefers(const struct secret_state *s, struct secret_version v, struct secret_version best);
/* Returns the latest renewal of the current version among these envelopes of one secret, or NULL. */
struct document *secret_state_current(const struct secret_state *s, struct document *const *envelopes, size_t count);

/* Nodes refuse a generation or record number above 2^62 plus the time in milliseconds. Somebody who
 * has stolen an owner's key therefore cannot use up the numbers, because a higher one is allowed a moment later.
 * Errors: ERR_FULL. */
MUST_CHECK int secret_state_check_number(uint64_t number, uint64_t now_ms, struct err *err);

/* Returns how `a` opens for somebody for whom `b` does not, or NULL. Different policies cannot be ranked. */
const char *secret_state_weakness(const struct envelope *a, const struct envelope *b);

/* ---- records that need the policy role. `envelopes` are all versions of the secret, highest generation first. */

/* Sets next->record.locked_below after its bounds were changed. It locks the closed versions that have weaker rules
 * than a later one, so that they stay closed after the envelopes that show this are gone. */
void secret_state_lock(struct document *next, struct document *const *envelopes, size_t count);
/* Returns ERR_THRESHOLD with the reason if going from `previous` (which may be NULL) to `next` needs the policy role's
 * signatures: it destroys, lowers the lock, or reopens a version with weaker rules than a later one. It does not look
 * at the signatures. */
MUST_CHECK int secret_state_check_unapproved(const struct document *previous, const struct document *next,
                                             struct document *const *envelopes, size_t count, struct err *err);

#endif
