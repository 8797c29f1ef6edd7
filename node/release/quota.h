/* quota: how many grants a policy allows in a window of time, per device, secret or policy.
 *
 * Counters live in STORE_QUOTAS under TH("stage-quota", policy name, template, stage name, per, window in ms, subject),
 * as u64be end of the window ‖ u64be grants. Windows are fixed: they begin at multiples of their length since the
 * epoch. A unit is taken in the transaction of the grant's entry; a reissue takes none. Each member of a stage counts
 * by itself. Grants whose records were lost with the disk count against every quota (node/ledger/lost.h). No clock:
 * time is passed in.
 *
 * Release 0.2 counted by the stage's position, and a node may go back to it until the network has LEVEL_STAGE_QUOTAS.
 * Three more kinds of record, of the same form, keep the counts in both directions:
 *
 *   TH("quota", policy name, position, per, window, subject)   the counter of 0.2; below that level grants go here too
 *   TH("quota-copied", the same)                               how many of those; the rest were granted by 0.2
 *   TH("quota-place", policy name, template, stage name, per, window)   the stage's position when this node started
 *
 * What 0.2 granted at a position counts against the stage of each template there: it did not record which it was. */
#ifndef ENFILADE_NODE_QUOTA_H
#define ENFILADE_NODE_QUOTA_H

#include "common/documents/shelf.h"
#include "common/factors/quota.h"
#include "node/store/store.h"

#define QUOTA_MAX 196608u /* records; then ERR_FULL: a live one is never evicted */
#define QUOTA_SWEEP_LOOK 512u

struct quota_facts {
    const struct document *policy, *envelope;
    const char *template;        /* the chain's; NULL: "" */
    uint64_t stage;              /* from 1 */
    const struct device *device; /* or NULL: then the key counts */
    const uint8_t *device_key;   /* [HASH_LEN] */
    unsigned level;              /* the network's */
    uint64_t planned;            /* for quota_check: other secrets that the same visit will count first */
};

struct quota_used { /* why it was refused, for words */
    const struct quota_terms *factor;
    uint64_t end_ms; /* of the window */
};

/* Is there a unit left of each quota of the stage? ERR_QUOTA, with *ret_used; ERR_FULL, ERR_INTEGRITY, ERR_STORAGE. */
MUST_CHECK int quota_check(struct store_txn *t, const struct quota_facts *f, uint64_t now_ms,
                           struct quota_used *ret_used, struct err *err);
/* Checks and takes one of each. */
MUST_CHECK int quota_take(struct store_txn *t, const struct quota_facts *f, uint64_t now_ms,
                          struct quota_used *ret_used, struct err *err);

/* At the start: records where the stages of the policies in force are, so that the counts of release 0.2 stay with
 * a stage that a later version moves. One commit. ERR_INTEGRITY, ERR_STORAGE. */
MUST_CHECK int quota_record_places(struct store *s, const struct shelf *shelf, uint64_t now_ms, struct err *err);

struct quota_cursor { /* where the sweep goes on; zero: at the first */
    uint8_t key[HASH_LEN];
    bool is_set;
};
/* Looks at the next QUOTA_SWEEP_LOOK counters and deletes those whose window is over. */
MUST_CHECK int quota_sweep(struct store_txn *t, uint64_t now_ms, struct quota_cursor *cursor, unsigned *ret_deleted);

#endif
