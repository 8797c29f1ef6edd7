/* tree_rows: encodes the keys of the node's own log and reads its rows. */
#include "node/ledger/tree_rows.h"

#include "node/store/store_rows.h"
#include <inttypes.h>
#include <string.h>

uint64_t tree_index(struct bytes key)
{
    struct cursor c = {key};
    uint64_t v = UINT64_MAX;
    if (cursor_u64be(&c, &v) != 0 || c.left.len != 0)
        return UINT64_MAX; /* matches no valid index */
    return v;
}

void tree_node_key(unsigned level, uint64_t index, uint8_t ret[TREE_NODE_KEY_LEN])
{
    ret[0] = (uint8_t)level;
    u64be_put(index, ret + 1);
}

int tree_node(struct store_txn *txn, unsigned level, uint64_t index, uint8_t ret[HASH_LEN])
{
    uint8_t key[TREE_NODE_KEY_LEN];
    struct bytes value;
    tree_node_key(level, index, key);
    int rc = store_get(txn, STORE_NODES, BYTES_OF(key), &value);
    if (rc != 0 || value.len != HASH_LEN)
        return rc == ERR_STORAGE ? rc : ERR_INTEGRITY;

    memcpy(ret, value.p, HASH_LEN);
    return 0;
}

int tree_entry(struct store_txn *txn, uint64_t index, struct bytes *ret_view)
{
    int rc = store_get(txn, STORE_ENTRIES, STORE_NUMBER(index), ret_view);
    return rc == ERR_NOT_FOUND ? ERR_INTEGRITY : rc;
}

int tree_size(struct store_txn *txn, uint64_t *ret, struct err *err)
{
    struct bytes key, value;
    *ret = 0;
    int rc = store_last(txn, STORE_ENTRIES, &key, &value);
    if (rc == ERR_NOT_FOUND)
        return 0;

    if (rc == 0 && tree_index(key) == UINT64_MAX)
        rc = ERR_INTEGRITY;
    if (rc != 0)
        return err_set(err, rc, OWN_LOG_NAME ": its last entry cannot be read");

    *ret = tree_index(key) + 1;
    return 0;
}

int tree_newest(struct store_txn *txn, struct noted *ret, struct err *err)
{
    struct bytes key, note;
    *ret = (struct noted){.note = BYTES_NONE};
    int rc = store_last(txn, STORE_CHECKPOINTS, &key, &note);
    if (rc == ERR_NOT_FOUND)
        return 0;

    if (rc == 0 && noted_make(note, ret, err) != 0)
        rc = ERR_INTEGRITY;
    if (rc != 0)
        return err_set(err, rc, OWN_LOG_NAME ": its newest checkpoint cannot be read");
    return 0;
}

int tree_minimum(struct store_txn *txn, uint64_t *ret, struct err *err)
{
    CLEANUP(record_done) struct mirror_record r;
    TRY(record_get(txn, OWN_LOG, &r, err));
    *ret = r.low.size;
    return 0;
}
