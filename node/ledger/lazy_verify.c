/* lazy_verify: finds a log's tail, stores its damage mark, and verifies older entries on demand. */
#include "node/ledger/lazy_verify.h"
#include "common/base/minmax.h"
#include "node/store/store_rows.h"
#include <string.h>

#define MARK_KEY(author) STORE_KEY(bytes_str("doubted/"), author)

uint64_t lazy_verify_tail_start(struct bytes author, uint64_t low, uint64_t size)
{
    uint64_t tail = author.len == 0 ? LAZY_VERIFY_OWN_TAIL : LAZY_VERIFY_COPY_TAIL;
    uint64_t first = size > tail ? (size - tail) >> MIRROR_NODE_LEVEL << MIRROR_NODE_LEVEL : 0;
    return max_u64(first, low);
}

bool lazy_verify_is_marked_damaged(const struct held_log *l)
{
    struct bytes value;
    return store_get(l->txn, STORE_META, MARK_KEY(l->author), &value) != ERR_NOT_FOUND;
}

int lazy_verify_mark_damaged(struct store *s, struct bytes author, bool is_damaged, struct err *err)
{
    struct store_txn *t = NULL;
    TRY(store_begin(s, true, &t, err));
    /* If the write fails, so does the commit. */
    if (is_damaged)
        (void)!store_put(t, STORE_META, MARK_KEY(author), bytes_str(""), false, err);
    else
        (void)!store_delete(t, STORE_META, MARK_KEY(author));
    return store_commit(t, err);
}

int lazy_verify_entries(const struct held_log *l, uint64_t from, uint64_t end, const struct tree_head *head)
{
    struct held_log log = *l;
    struct merkle_range range;
    uint8_t hash[HASH_LEN], proof[MERKLE_PROOF_MAX][HASH_LEN];
    unsigned count = 0;
    if (from == end || from >= lazy_verify_tail_start(l->author, 0, head->size))
        return 0;

    TRY(held_range(l, from, &range));
    while (range.size < end) {
        struct bytes entry;
        TRY(held_entry(l, range.size, &entry));
        merkle_leaf(entry, hash);
        merkle_range_append(&range, hash, NULL, NULL);
    }

    /* The signed head must extend the recomputed root, so that altered entries are not sent to others. */
    TRY(merkle_consistency(end, head->size, held_node, &log, proof, &count));
    merkle_range_root(&range, hash);
    int rc = merkle_verify_consistency(end, hash, head->size, head->root, (const uint8_t(*)[HASH_LEN])proof, count);
    return rc == 0 ? 0 : ERR_INTEGRITY;
}
