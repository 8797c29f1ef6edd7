/* held: reads and writes the leaves and tree nodes of any log in the store. It is private to this directory.
 *
 * For a copy of another node's log, tree nodes below MIRROR_NODE_LEVEL are not stored, but recomputed from at most 256
 * entries. That needs 32 bytes for 256 entries instead of 64 bytes for each. In return, a proof hashes up to 510 more
 * entries (a third of a millisecond), and an altered entry can be located only to within 256 entries until two copies
 * are compared. The node's own log stores all levels, because every release waits for its proofs. */
#ifndef ENFILADE_NODE_LEDGER_HELD_H
#define ENFILADE_NODE_LEDGER_HELD_H

#include "common/ledger/pruned.h"
#include "node/ledger/mirror_record.h"

#define HELD_KEY_MAX (1u + AUTHOR_MAX + 1u + 8u)

struct held_log {
    struct store_txn *txn;
    struct bytes author; /* empty: the own log */
};

/* These write the store's key for an entry or tree node of a mirrored log, and return its length. */
size_t held_entry_key(struct bytes author, uint64_t index, uint8_t ret[HELD_KEY_MAX]);
size_t held_node_key(struct bytes author, unsigned level, uint64_t index, uint8_t ret[HELD_KEY_MAX]);
/* Returns true if the key belongs to this author's mirrored log, and then sets *ret_index to the number at its end. */
bool held_key_index(struct bytes author, struct bytes key, size_t prefix_len, uint64_t *ret_index);

/* Errors: ERR_INTEGRITY if the row is missing, ERR_STORAGE. */
MUST_CHECK int held_entry(const struct held_log *l, uint64_t index, struct bytes *ret_view);
MUST_CHECK int held_leaf(const struct held_log *l, uint64_t index, uint8_t ret[HASH_LEN]);
/* A merkle_read callback that reads the hash of a full subtree. arg is a struct held_log. */
MUST_CHECK int held_node(void *arg, unsigned level, uint64_t index, uint8_t ret[HASH_LEN]);
/* Both read the compact range of the first `size` leaves from the stored nodes. Only the first writes an error
 * message. */
MUST_CHECK int held_read_range(const struct held_log *l, uint64_t size, struct merkle_range *ret, struct err *err);
MUST_CHECK int held_range(const struct held_log *l, uint64_t size, struct merkle_range *ret);
MUST_CHECK int held_root(const struct held_log *l, uint64_t size, uint8_t ret[HASH_LEN]);
/* Stores entry number range->size of another node's log, and the tree nodes that it completes. */
MUST_CHECK int held_append(const struct held_log *l, struct merkle_range *range, struct bytes entry, struct err *err);

/* Stores the tree nodes of a range, as a pruned log keeps them. The range's size must be a multiple of 256. */
MUST_CHECK int held_put_range(const struct held_log *l, const struct merkle_range *range, struct err *err);
/* Lets the own log, which has no entry yet, begin after this range, as if it had been pruned. */
MUST_CHECK int held_begin_own(struct store_txn *t, const struct merkle_range *low, struct err *err);

/* Returns true if the consistency proof shows that head's tree begins with `range`. Equal sizes need no proof. */
bool range_leads_to(const struct merkle_range *range, const struct msg_hash *proof, size_t count,
                    const struct tree_head *head);
bool range_is(const struct merkle_range *a, const struct merkle_range *b);

#endif
