/* own_checkpoints: reads checkpoints and proofs of the node's own log, each in one transaction. */
#include "node/ledger/own_checkpoints.h"
#include "common/ledger/receipt.h"
#include "node/ledger/held.h"
#include <inttypes.h>

#define WITNESSED bytes_str("witnessed")

static void put_if_held(struct bytes note, uint64_t size, struct buf *ret)
{
    struct checkpoint c;
    if (checkpoint_peek(note, &c, NULL) == 0 && c.size <= size)
        buf_put(ret, note);
}

int own_checkpoints_read(struct store *s, struct checkpoint_set *ret, struct err *err)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    TRY(store_begin(s, false, &t, err));

    struct bytes key, note;
    struct checkpoint head;
    if (store_last(t, STORE_CHECKPOINTS, &key, &note) != 0)
        return 0;
    buf_put(&ret->note[CHECKPOINT_SET_SIGNED], note);
    TRY(checkpoint_peek(note, &head, err));

    CLEANUP(record_done) struct mirror_record record;
    TRY(record_get(t, OWN_LOG, &record, err));
    put_if_held(record.confirmed.note, head.size, &ret->note[CHECKPOINT_SET_CONFIRMED]);
    if (store_get(t, STORE_META, WITNESSED, &note) == 0)
        put_if_held(note, head.size, &ret->note[CHECKPOINT_SET_WITNESSED]);
    return 0;
}

int own_checkpoints_put_witnessed(struct store *s, struct bytes note, struct err *err)
{
    struct store_txn *t = NULL;
    TRY(store_begin(s, true, &t, err));
    int rc = store_put(t, STORE_META, WITNESSED, note, false, err);
    return store_finish(t, rc, true, err);
}

int own_checkpoints_prove(struct store *s, uint64_t size, struct submission *ret, struct err *err)
{
    struct held_log log = {.author = OWN_LOG};
    TRY(store_begin(s, false, &log.txn, err));
    int rc = merkle_consistency(ret->old_size, size, held_node, &log, ret->proof, &ret->count);
    store_abort(log.txn);

    if (rc == ERR_INTEGRITY)
        return err_set(err, ERR_NOT_FOUND,
                       "it has size %" PRIu64 ", and the hashes for a proof from that size are pruned", ret->old_size);
    if (rc != 0)
        return err_set(err, rc, "no proof from size %" PRIu64 " to %" PRIu64, ret->old_size, size);
    return 0;
}

int own_checkpoints_receipt(struct store *s, uint64_t index, const struct tree_head *head, struct bytes note,
                            struct buf *ret_entry, struct buf *ret_receipt)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    TRY(store_begin(s, false, &t, NULL));

    struct held_log log = {t, OWN_LOG};
    uint8_t leaf[HASH_LEN], path[MERKLE_PROOF_MAX][HASH_LEN];
    unsigned count = 0;
    struct bytes entry;
    TRY(held_entry(&log, index, &entry));
    TRY(merkle_inclusion(index, head->size, held_node, &log, path, &count));
    merkle_leaf(entry, leaf);
    TRY(merkle_verify_inclusion(leaf, index, head->size, (const uint8_t(*)[HASH_LEN])path, count, head->root));

    buf_put(ret_entry, entry);
    receipt_make(index, (const uint8_t(*)[HASH_LEN])path, count, note, ret_receipt);
    return buf_ok(ret_entry) && buf_ok(ret_receipt) ? 0 : ERR_NOMEM;
}
