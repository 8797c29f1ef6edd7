/* lazy_verify: decides which log entries are verified at start and which later, in the background.
 *
 * At start, the node recomputes only the tail of each log, on top of the stored hashes of the older entries. The result
 * must equal the signed root. This proves those stored hashes, which are all that the next checkpoint or cosignature
 * depends on. The older entries themselves are verified while the node serves (node/replication/scrub.h), and
 * individually if they are requested earlier.
 *
 * If the scrub finds damage, it marks the log. Every start then verifies that log completely until it is repaired, so
 * a restart does not hide the damage.
 *
 *   table STORE_META   "doubted/" ‖ author (empty for the node's own log)   no value */
#ifndef ENFILADE_NODE_LEDGER_LAZY_VERIFY_H
#define ENFILADE_NODE_LEDGER_LAZY_VERIFY_H

#include "node/ledger/held.h"

#define LAZY_VERIFY_OWN_TAIL 4096u  /* entries, extended back to a tile boundary */
#define LAZY_VERIFY_COPY_TAIL 1024u /* shorter, since a node holds hundreds of copies */

/* Returns the index at which the tail starts. low is the first unpruned index. An empty author means this node. */
uint64_t lazy_verify_tail_start(struct bytes author, uint64_t low, uint64_t size);
bool lazy_verify_is_marked_damaged(const struct held_log *l); /* also true if the mark cannot be read */
/* Sets or clears the mark. Store thread only. Errors: ERR_STORAGE. */
MUST_CHECK int lazy_verify_mark_damaged(struct store *s, struct bytes author, bool is_damaged, struct err *err);

/* Call this before sending entries [from, end). If they are older than the tail, it verifies them against head.
 * Errors: ERR_INTEGRITY, ERR_STORAGE. */
MUST_CHECK int lazy_verify_entries(const struct held_log *l, uint64_t from, uint64_t end, const struct tree_head *head);

/* The scrub's position in one log. Start it with zeros. */
struct scrub_progress {
    struct merkle_range range; /* recomputed so far */
    uint64_t left;             /* entries that remain after the last step */
};

#endif
