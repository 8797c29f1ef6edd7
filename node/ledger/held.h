/* held: leaves and nodes of any log that this node holds, its own and others', as the store has them; private.
 *
 * Of others' logs no node below MIRROR_NODE_LEVEL is stored: it is recomputed from its at most 256 entries.
 *
 * That stores 32 bytes per 256 entries instead of 64 per entry. A proof hashes up to 510 more
 * entries (a third of a millisecond), and an altered entry is located only to within 256 until
 * two copies are compared. The own log stores all levels: every release waits for its proofs. */
#ifndef ENFILADE_NODE_LEDGER_HELD_H
#define ENFILADE_NODE_LEDGER_HELD_H

#include "common/ledger/pruned.h"
#include "node/ledger/mirror_record.h"

#define HELD_KEY_MAX (1u + AUTHOR_MAX + 1u + 8u)

struct held_log {
    struct store_txn *txn;
    struct bytes author; /* empty: the own log */
};

/* Keys of a mirrored log's entries and nodes; the length. */
size_t held_entry_key(struct bytes author, uint64_t index, uint8_t ret[HELD_KEY_MAX]);
size_t held_node_key(struct bytes author, unsigned level, uint64_t index, uint8_t ret[HELD_KEY_MAX]);
/* Does key belong to this author's mirrored log? Then the number at its end. */
bool held_key_index(struct bytes author, struct bytes key, size_t prefix_len, uint64_t *ret_index);

/* ERR_INTEGRITY: not there. ERR_STORAGE. */
MUST_CHECK int held_entry(const struct held_log *l, uint64_t index, struct bytes *ret_view);
MUST_CHECK int held_leaf(const struct held_log *l, uint64_t index, uint8_t ret[HASH_LEN]);
/* A full node as a merkle_read; arg is a struct held_log. */
MUST_CHECK int held_node(void *arg, unsigned level, uint64_t index, uint8_t ret[HASH_LEN]);
/* The compact range of the first `size` leaves, out of the stored nodes; the first one in words too. */
MUST_CHECK int held_read_range(const struct held_log *l, uint64_t size, struct merkle_range *ret, struct err *err);
MUST_CHECK int held_range(const struct held_log *l, uint64_t size, struct merkle_range *ret);
MUST_CHECK int held_root(const struct held_log *l, uint64_t size, uint8_t ret[HASH_LEN]);
/* Entry number range->size of somebody else's log, and the nodes it completes. */
MUST_CHECK int held_append(const struct held_log *l, struct merkle_range *range, struct bytes entry, struct err *err);

/* The nodes of a range as a pruned log keeps them; its size is a multiple of 256. */
MUST_CHECK int held_put_range(const struct held_log *l, const struct merkle_range *range, struct err *err);

/* Is a tree that begins with `range` the head's, by this consistency proof? The same size needs none. */
bool range_leads_to(const struct merkle_range *range, const struct msg_hash *proof, size_t count,
                    const struct tree_head *head);
bool range_is(const struct merkle_range *a, const struct merkle_range *b);

#endif
