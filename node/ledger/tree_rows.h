/* tree_rows: reads the rows of the node's own log from the store. Any thread that has a transaction may use it.
 *
 *   table STORE_ENTRIES       u64be index                entry bytes
 *   table STORE_NODES         u8 level ‖ u64be index     32 bytes; every full subtree, leaves are level 0
 *   table STORE_CHECKPOINTS   u64be size                 the signed note of that size */
#ifndef ENFILADE_NODE_LEDGER_TREE_ROWS_H
#define ENFILADE_NODE_LEDGER_TREE_ROWS_H

#include "node/ledger/mirror_record.h"

#define TREE_NODE_KEY_LEN 9u

void tree_node_key(unsigned level, uint64_t index, uint8_t ret[TREE_NODE_KEY_LEN]);
uint64_t tree_index(struct bytes key); /* the inverse of STORE_NUMBER; UINT64_MAX if the key is malformed */

/* Errors: ERR_INTEGRITY if the row is missing, ERR_STORAGE. */
MUST_CHECK int tree_entry(struct store_txn *txn, uint64_t index, struct bytes *ret_view);
MUST_CHECK int tree_node(struct store_txn *txn, unsigned level, uint64_t index, uint8_t ret[HASH_LEN]);
/* Returns the index of the first entry that was not pruned. Errors: ERR_INTEGRITY, ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int tree_minimum(struct store_txn *txn, uint64_t *ret, struct err *err);
/* Return the log's size according to its last key, and a view of the newest stored checkpoint (zeros if there is
 * none). Errors: ERR_INTEGRITY, ERR_STORAGE. */
MUST_CHECK int tree_size(struct store_txn *txn, uint64_t *ret, struct err *err);
MUST_CHECK int tree_newest(struct store_txn *txn, struct noted *ret, struct err *err);

#endif
