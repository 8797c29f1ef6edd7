/* log_gap: writes the placeholders and the first entry in one transaction. */
#include "node/ledger/log_gap.h"
#include "common/base/cleanup.h"
#include "common/ledger/entry.h"
#include "node/ledger/held.h"
#include "node/ledger/tree.h"
#include <string.h>

#define PLACEHOLDER 0xff /* every byte of a hash; nobody knows entries that lead to it */

static int put_gap(struct store *s, struct store_txn *t, uint64_t index, uint64_t time_ms, struct err *err)
{
    struct tree tree = {.store = s};
    uint8_t root[HASH_LEN];

    merkle_range_init(&tree.range);
    tree.range.size = index;
    tree.range.count = (unsigned)__builtin_popcountll(index);
    memset(tree.range.hash, PLACEHOLDER, tree.range.count * sizeof(tree.range.hash[0]));
    merkle_range_root(&tree.range, root);
    TRY(held_begin_own(t, &tree.range, err));

    const struct msg_entry entry = {.type = ENTRY_PRUNE,
                                    .index = index,
                                    .time_ms = time_ms,
                                    .root = BYTES_OF(root),
                                    .size = index,
                                    .minimum = index};
    CLEANUP(buf_done) struct buf bytes;
    buf_init(&bytes, ENTRY_MAX);
    TRY(entry_make(&entry, &bytes, err));
    return tree_write(&tree, t, buf_view(&bytes), err);
}

int log_gap_begin(struct store *s, uint64_t index, uint64_t time_ms, struct err *err)
{
    struct store_txn *t = NULL;
    struct cursor key;
    struct bytes value;
    uint64_t last = 0;

    TRY(store_begin(s, true, &t, err));
    int rc = store_last(t, STORE_ENTRIES, &key.left, &value);
    if (rc == ERR_NOT_FOUND)
        rc = put_gap(s, t, index, time_ms, err);
    else if (rc != 0 || cursor_u64be(&key, &last) != 0)
        rc = err_set(err, ERR_STORAGE, "the last entry of the log cannot be read");
    else if (last < index)
        rc = err_set(err, ERR_CONFIG, "the store is older than the restore: run `enfilade network restore` again");

    return store_finish(t, rc, true, err);
}
