/* record_admission: decides whether a node accepts a verified record, and whether its quotas leave room.
 *
 * Call these functions on the loop. */
#ifndef ENFILADE_NODE_DOCUMENTS_RECORD_ADMISSION_H
#define ENFILADE_NODE_DOCUMENTS_RECORD_ADMISSION_H

#include "node/base/node.h"

/* Envelopes and records may use limits.store_gib divided by these numbers, so an owner who floods the node blocks only
 * their own. Removed envelopes have a quota of their own, and only what exceeds it counts against the ordinary one. */
#define STORE_DIVISOR_PER_OWNER 16u
#define STORE_DIVISOR_ALL_OWNERS 2u
#define STORE_DIVISOR_REMOVED_PER_OWNER 16u
#define STORE_DIVISOR_REMOVED_ALL_OWNERS 8u

/* Returns how much of `all` counts against the ordinary quota. */
static inline uint64_t record_admission_charged(uint64_t all, uint64_t removed, uint64_t removed_quota)
{
    uint64_t free_of_charge = removed < removed_quota ? removed : removed_quota;
    return all > free_of_charge ? all - free_of_charge : 0;
}

/* Checks that the owner may store this envelope or record in addition. ERR_FULL, ERR_STORAGE. */
MUST_CHECK int record_admission_check_space(const struct node *n, struct store_txn *t, const struct document *d,
                                            const uint8_t owner[ED25519_PUBLIC_LEN], struct err *err);
/* Errors: ERR_STALE, ERR_THRESHOLD (it needs the policy role), ERR_DOCUMENTS (no policy lists its owner), ERR_FULL,
 * ERR_TOO_LONG, ERR_STORAGE, ERR_NOMEM, and those of team_admission.h. */
MUST_CHECK int record_admission_check(const struct node *n, struct store_txn *t, const struct document *record,
                                      bool is_replica, struct err *err);
/* Returns true if the record destroys versions with the approval of an earlier root's policy role, and this node holds
 * none of those versions. Such a record may stop the node from accepting them. It must never delete one, because its
 * keys have been replaced. */
bool record_admission_is_past_destruction(const struct node *n, struct store_txn *t, const struct document *record);

#endif
