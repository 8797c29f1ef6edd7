/* quota: limits the grants in a window of time, for each device, secret or policy, as the policy demands.
 *
 * A counter is stored in STORE_QUOTAS under TH("stage-quota", policy name, template, stage name, per, window in ms,
 * subject). Its value is u64be end of the window ‖ u64be grants. Windows begin at multiples of their length since the
 * epoch. A grant is counted in the transaction of its log entry, and a reissue is not counted. Each member of a stage
 * counts on its own. Grants whose records were lost with the disk count against every quota (node/ledger/lost.h). This
 * module reads no clock.
 *
 * A store of release 0.2 has counters by the stage's position. Three more kinds of record, of the same form, keep those
 * counts in force. The first two are only read:
 *
 *   TH("quota", policy name, position, per, window, subject)   the counter of 0.2
 *   TH("quota-copied", the same)                               how many of those are also counted by the stage's name
 *   TH("quota-place", policy name, template, stage name, per, window)   the stage's position when this node started
 *
 * Release 0.2 did not record the template, so its grants count against the stage at that position in every template. */
#ifndef ENFILADE_NODE_QUOTA_H
#define ENFILADE_NODE_QUOTA_H

#include "common/documents/shelf.h"
#include "common/factors/quota.h"
#include "node/store/store.h"

#define QUOTA_MAX 196608u /* records; beyond it ERR_FULL, because a live record is never evicted */
#define QUOTA_SWEEP_LOOK 512u

struct quota_facts {
    const struct document *policy, *envelope;
    const char *template;        /* the chain's; NULL: "" */
    uint64_t stage;              /* from 1 */
    const struct device *device; /* or NULL; then grants are counted for device_key */
    const uint8_t *device_key;   /* [HASH_LEN] */
    uint64_t planned;            /* for quota_check: other secrets that the same visit will count first */
};

struct quota_used { /* the quota that is used up, for the error message */
    const struct quota_terms *factor;
    uint64_t end_ms; /* of the window */
};

/* Returns 0 if every quota of the stage allows one more grant. Errors: ERR_QUOTA, which sets *ret_used; ERR_FULL,
 * ERR_INTEGRITY, ERR_STORAGE. */
MUST_CHECK int quota_check(struct store_txn *t, const struct quota_facts *f, uint64_t now_ms,
                           struct quota_used *ret_used, struct err *err);
/* Checks the same, and counts the grant against each quota. */
MUST_CHECK int quota_take(struct store_txn *t, const struct quota_facts *f, uint64_t now_ms,
                          struct quota_used *ret_used, struct err *err);

/* Call it at startup. It records the position of each stage of the current policies, so that the counts of release 0.2
 * stay with a stage if a later version of the policy moves it. It makes one commit. Errors: ERR_INTEGRITY,
 * ERR_STORAGE. */
MUST_CHECK int quota_record_places(struct store *s, const struct shelf *shelf, uint64_t now_ms, struct err *err);

struct quota_cursor { /* where the sweep continues; a zeroed one starts at the first counter */
    uint8_t key[HASH_LEN];
    bool is_set;
};
/* Looks at the next QUOTA_SWEEP_LOOK counters and deletes those whose window is over. */
MUST_CHECK int quota_sweep(struct store_txn *t, uint64_t now_ms, struct quota_cursor *cursor, unsigned *ret_deleted);

#endif
