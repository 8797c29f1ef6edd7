/* signer_quota: keeps one owner from filling the shared status, or from causing too many new ones. It does no I/O. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_SIGNER_SIGNER_QUOTA_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_SIGNER_SIGNER_QUOTA_H

#include "common/documents/shelf.h"

#define SIGNER_OWNER_ROWS_MAX 131072u /* secrets of one owner in the status */
#define SIGNER_ROWS_MAX 786432u       /* of all owners; the rest of PARTS_ROWS_MAX is left for revoked devices */
/* Rows are neighbours if they stay in one part however often the list is split. With SIGNER_OWNER_ROWS_MAX rows, an
 * owner has 32 in such a part on average, so only names that were chosen to collide reach this limit. */
#define SIGNER_OWNER_NEIGHBOURS_MAX 128u
/* An owner can cause this many statuses at once, and then one in each interval. */
#define SIGNER_OWNER_BURST 300u
#define SIGNER_OWNER_INTERVAL_MS 10000u
#define SIGNER_PACED_OWNERS_MAX 1024u

struct signer_quota { /* zeroed at the start */
    struct owner_pace {
        uint8_t owner[ED25519_PUBLIC_LEN];
        uint64_t paid_until_ms; /* each status adds one interval */
    } paces[SIGNER_PACED_OWNERS_MAX];
};

/* Returns true if a root or a policy on the shelf names this key as an owner. */
bool signer_quota_is_owner(const struct shelf *s, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Counts one status against this owner. Returns false if the owner must wait. now_ms is monotonic. */
bool signer_quota_take_status(struct signer_quota *q, const uint8_t owner[ED25519_PUBLIC_LEN], uint64_t now_ms);
/* Finds how many more secrets of this owner the status may list. status may be NULL. ERR_DOCUMENTS: parts are
 * missing. */
MUST_CHECK int signer_quota_free_rows(const struct document *status, const uint8_t owner[ED25519_PUBLIC_LEN],
                                      size_t *ret, struct err *err);
/* Counts the neighbours of w that have the same owner. status may be NULL. ERR_DOCUMENTS: the part is missing. */
MUST_CHECK int signer_quota_count_neighbours(const struct document *status, const struct withdrawal *w, size_t *ret,
                                             struct err *err);

#endif
