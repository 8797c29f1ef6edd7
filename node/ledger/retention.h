/* retention: which entries of a log may leave this node, by the roster's retention and by what their author has said.
 *
 * An author says in a PRUNE entry below which index its log is not kept any more, and removes nothing before that entry
 * is confirmed. A mirror removes no more of a log than its author has said so, and than its own clock and roster allow:
 * one clock that is wrong costs one copy. Of a log that has forked nothing leaves, and nothing without a retention
 * (keep_ms 0). Store thread only; reads only: mirror_prune removes.
 *
 * Nothing is pruned while the documents in force have expired by this node's clock: a clock that
 * runs ahead would destroy salts on every node. A salt is removed before its entry.
 * After a crash the PRUNE entry (root, size, minimum) is found again; there is no other state. A
 * mirror learns that it is confirmed with the author's next entry, at most four times a second. */
#ifndef ENFILADE_NODE_LEDGER_RETENTION_H
#define ENFILADE_NODE_LEDGER_RETENTION_H

#include "node/ledger/mirror.h"

#define RETENTION_DAY_MS (UINT64_C(24) * 3600 * 1000)
#define RETENTION_SCAN 4096u /* entries that one call looks at */
#define RETENTION_STEP 8192u /* entries that leave at once */

/* Where the roster sets no retention, entries stay until the store needs their room. An age is still the limit, so
 * nobody can flush recent entries out by writing many. A store of release 0.1 was written under the promise that
 * nothing is pruned, so it is pruned only if the roster has retention_days. */
#define RETENTION_LONG_PERCENT 75u /* of the store */
#define RETENTION_LONG_DAYS 400u   /* a yearly audit finds its year */
#define RETENTION_SHORT_PERCENT 80u
#define RETENTION_SHORT_DAYS 90u
#define RETENTION_WARN_PERCENT 50u
bool retention_is_default(uint64_t retention_days, bool is_store_new);
unsigned retention_percent(const struct store_fill *fill);
unsigned retention_percent_with_names(const struct store_fill *fill);
uint64_t retention_default_ms(const struct store_fill *fill); /* a keep_ms */
/* Returns true if a copy may begin with this snapshot. If the roster sets no retention (retention_days is 0), a peer
 * whose snapshot begins with recent entries is withholding some. */
bool retention_allows_snapshot(uint64_t retention_days, const struct msg_segment *snapshot, uint64_t now_ms);

/* An entry's time; never decreasing from entry to entry. 0 or an error. */
typedef int (*retention_time)(void *arg, uint64_t index, uint64_t *ret_ms);
/* The largest multiple of 256, at least `minimum` (one too), below which every entry is older than keep_ms at now_ms
 * and under the confirmed checkpoint of `confirmed` entries, of which the last one stays. Pure but for `read`, which is
 * asked for indexes in [minimum, confirmed) only; its errors. */
MUST_CHECK int retention_minimum(uint64_t minimum, uint64_t confirmed, uint64_t keep_ms, uint64_t now_ms,
                                 retention_time read, void *arg, uint64_t *ret);

/* What the PRUNE entries of one log say; zero at first. Kept by the caller between calls. */
struct retention_said {
    uint64_t next;           /* entries below were read */
    uint64_t index, minimum; /* of the one that goes furthest; minimum 0: none */
};
enum retention_step {
    RETENTION_NOTHING,
    RETENTION_AGAIN,  /* not all was read yet: call again */
    RETENTION_REMOVE, /* mirror_prune below `minimum` (and the own entries' salts), then call again */
    RETENTION_WAIT,   /* it is said, and not confirmed yet */
    RETENTION_SAY,    /* own log: append PRUNE{root and size of head, minimum} */
};
struct retention_next {
    enum retention_step step;
    uint64_t minimum;
    struct tree_head head; /* the newest confirmed one */
};
/* What is to be done about author's log (empty: own). A PRUNE entry counts when its root is that of the tree here at
 * its size. ERR_INTEGRITY, ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int retention_next(struct store *s, struct bytes author, uint64_t keep_ms, uint64_t now_ms,
                              struct retention_said *io, struct retention_next *ret, struct err *err);

struct retention_count {
    uint64_t all, old; /* entries; the old ones are confirmed, and are counted in whole tiles */
};
/* Adds the entries of author's log (empty: own). What cannot be read does not count. */
void retention_count_add(struct store *s, struct bytes author, uint64_t age_ms, uint64_t now_ms,
                         struct retention_count *io);

#endif
