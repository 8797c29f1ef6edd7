/* lazy_verify: which entries of a log a start recomputes, and which it leaves to the scrub that follows.
 *
 * A start takes the stored hashes of all that is older than the log's tail, recomputes the tail on
 * top of them, and must arrive at the signed root. That vouches for these hashes, which are all
 * that the next checkpoint or cosignature is built on. The entries below them are recomputed while
 * the node serves (node/replication/scrub.h), and are proven one by one if somebody wants them
 * sooner. A log in which the scrub has found damage is recomputed whole by every start until it
 * holds again, so a restart does not make the node forget.
 *
 *   table STORE_META   "doubted/" ‖ author (nothing for the own log)   no value */
#ifndef ENFILADE_NODE_LEDGER_LAZY_VERIFY_H
#define ENFILADE_NODE_LEDGER_LAZY_VERIFY_H

#include "node/ledger/held.h"

#define LAZY_VERIFY_OWN_TAIL 4096u  /* entries; and back to the beginning of their tile */
#define LAZY_VERIFY_COPY_TAIL 1024u /* shorter, since a node holds hundreds of copies */

/* The first entry of the tail of a log that is kept from `low` on. author empty: the own log. */
uint64_t lazy_verify_tail_start(struct bytes author, uint64_t low, uint64_t size);
bool lazy_verify_is_marked_damaged(const struct held_log *l); /* also when that cannot be read */
/* Store thread only. ERR_STORAGE. */
MUST_CHECK int lazy_verify_mark_damaged(struct store *s, struct bytes author, bool is_damaged, struct err *err);

/* Before entries [from, end) are given out: if they are older than the tail, they must lead to this
 * head. ERR_INTEGRITY, ERR_STORAGE. */
MUST_CHECK int lazy_verify_entries(const struct held_log *l, uint64_t from, uint64_t end, const struct tree_head *head);

/* How far the scrub of one log has come; zero at first. */
struct scrub_progress {
    struct merkle_range range; /* recomputed so far */
    uint64_t left;             /* entries, after the last step */
};

#endif
