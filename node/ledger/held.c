/* held: leaves and nodes of any log that this node holds. */
#include "node/ledger/held.h"
#include "node/ledger/mirror_record.h"
#include "node/ledger/tree_rows.h"
#include "node/store/store_fence.h"
#include <assert.h>
#include <inttypes.h>
#include <string.h>

static size_t put_author(struct bytes author, uint8_t ret[HELD_KEY_MAX])
{
    assert(author.len > 0 && author.len <= AUTHOR_MAX);
    ret[0] = (uint8_t)author.len;
    memcpy(ret + 1, author.p, author.len);
    return 1 + author.len;
}

size_t held_entry_key(struct bytes author, uint64_t index, uint8_t ret[HELD_KEY_MAX])
{
    size_t len = put_author(author, ret);
    u64be_put(index, ret + len);
    return len + 8;
}

size_t held_node_key(struct bytes author, unsigned level, uint64_t index, uint8_t ret[HELD_KEY_MAX])
{
    size_t len = put_author(author, ret);
    ret[len] = (uint8_t)level;
    u64be_put(index, ret + len + 1);
    return len + 9;
}

bool held_key_index(struct bytes author, struct bytes key, size_t prefix_len, uint64_t *ret_index)
{
    uint8_t prefix[HELD_KEY_MAX];
    size_t len = put_author(author, prefix);
    if (key.len != prefix_len + 8 || memcmp(key.p, prefix, len) != 0)
        return false;
    struct cursor c = {BYTES(key.p + prefix_len, 8)};
    return cursor_u64be(&c, ret_index) == 0;
}

static int missing_is_altered(int rc)
{
    return rc == ERR_NOT_FOUND ? ERR_INTEGRITY : rc;
}

int held_entry(const struct held_log *l, uint64_t index, struct bytes *ret_view)
{
    uint8_t key[HELD_KEY_MAX];
    if (l->author.len == 0)
        return tree_entry(l->txn, index, ret_view);
    size_t len = held_entry_key(l->author, index, key);
    return missing_is_altered(store_get(l->txn, STORE_MIRROR_ENTRIES, BYTES(key, len), ret_view));
}

int held_leaf(const struct held_log *l, uint64_t index, uint8_t ret[HASH_LEN])
{
    struct bytes entry;
    if (l->author.len == 0)
        return tree_node(l->txn, 0, index, ret);
    TRY(held_entry(l, index, &entry));
    merkle_leaf(entry, ret);
    return 0;
}

int held_node(void *arg, unsigned level, uint64_t index, uint8_t ret[HASH_LEN])
{
    const struct held_log *l = arg;
    uint8_t key[HELD_KEY_MAX], leaf[HASH_LEN];
    struct bytes value;
    struct merkle_range below;
    if (l->author.len == 0)
        return tree_node(l->txn, level, index, ret);
    if (level >= MIRROR_NODE_LEVEL) {
        size_t len = held_node_key(l->author, level, index, key);
        TRY(missing_is_altered(store_get(l->txn, STORE_MIRROR_NODES, BYTES(key, len), &value)));
        if (value.len != HASH_LEN)
            return ERR_INTEGRITY;
        memcpy(ret, value.p, HASH_LEN);
        return 0;
    }
    merkle_range_init(&below);
    for (uint64_t i = index << level; i < (index + 1) << level; i++) {
        TRY(held_leaf(l, i, leaf));
        merkle_range_append(&below, leaf, NULL, NULL);
    }
    merkle_range_root(&below, ret);
    return 0;
}

int held_read_range(const struct held_log *l, uint64_t size, struct merkle_range *ret, struct err *err)
{
    struct held_log copy = *l;
    uint64_t before = 0;
    merkle_range_init(ret);
    for (unsigned level = 64; level-- > 0;) {
        if ((size >> level & 1) == 0)
            continue;
        int rc = held_node(&copy, level, before >> level, ret->hash[ret->count]);
        if (rc != 0)
            return err_set(err, rc, "node %" PRIu64 " of level %u cannot be read", before >> level, level);
        ret->count++;
        before += UINT64_C(1) << level;
    }
    ret->size = size;
    return 0;
}

int held_range(const struct held_log *l, uint64_t size, struct merkle_range *ret)
{
    return held_read_range(l, size, ret, NULL);
}

int held_root(const struct held_log *l, uint64_t size, uint8_t ret[HASH_LEN])
{
    struct merkle_range range;
    TRY(held_range(l, size, &range));
    merkle_range_root(&range, ret);
    return 0;
}

struct put {
    const struct held_log *log;
    struct err *err;
    int rc;
};

static void put_node(void *arg, unsigned level, uint64_t index, const uint8_t hash[HASH_LEN])
{
    struct put *p = arg;
    uint8_t key[HELD_KEY_MAX];
    if (level < MIRROR_NODE_LEVEL || p->rc != 0)
        return;
    size_t len = held_node_key(p->log->author, level, index, key);
    p->rc = store_put(p->log->txn, STORE_MIRROR_NODES, BYTES(key, len), BYTES(hash, HASH_LEN), true, p->err);
}

int held_append(const struct held_log *l, struct merkle_range *range, struct bytes entry, struct err *err)
{
    uint8_t key[HELD_KEY_MAX], leaf[HASH_LEN];
    struct put p = {l, err, 0};
    size_t len = held_entry_key(l->author, range->size, key);
    TRY(store_put(l->txn, STORE_MIRROR_ENTRIES, BYTES(key, len), entry, true, err));
    merkle_leaf(entry, leaf);
    merkle_range_append(range, leaf, put_node, &p);
    TRY(p.rc);
    return range->size % PRUNED_TILE == 0 ? store_fence(l->txn, STORE_MIRROR_ENTRIES, BYTES(key, len - 8), err) : 0;
}

int held_put_range(const struct held_log *l, const struct merkle_range *range, struct err *err)
{
    uint64_t before = 0;
    unsigned at = 0;
    for (unsigned level = 64; level-- > 0;) {
        uint8_t key[HELD_KEY_MAX];
        size_t len = TREE_NODE_KEY_LEN;
        if ((range->size >> level & 1) == 0)
            continue;
        if (l->author.len > 0)
            len = held_node_key(l->author, level, before >> level, key);
        else
            tree_node_key(level, before >> level, key);
        TRY(store_put(l->txn, l->author.len > 0 ? STORE_MIRROR_NODES : STORE_NODES, BYTES(key, len),
                      BYTES(range->hash[at++], HASH_LEN), true, err));
        before += UINT64_C(1) << level;
    }
    return 0;
}

int held_begin_own(struct store_txn *t, const struct merkle_range *low, struct err *err)
{
    CLEANUP(record_done) struct mirror_record r;
    TRY(record_get(t, OWN_LOG, &r, err));

    r.low = *low;
    TRY(record_put(t, OWN_LOG, &r, err));
    return held_put_range(&(struct held_log){t, OWN_LOG}, low, err);
}

bool range_is(const struct merkle_range *a, const struct merkle_range *b)
{
    return a->size == b->size && a->count == b->count && memcmp(a->hash, b->hash, (size_t)a->count * HASH_LEN) == 0;
}

bool range_leads_to(const struct merkle_range *range, const struct msg_hash *proof, size_t count,
                    const struct tree_head *head)
{
    uint8_t root[HASH_LEN], hashes[MERKLE_PROOF_MAX][HASH_LEN];
    if (count > MERKLE_PROOF_MAX)
        return false;
    for (size_t i = 0; i < count; i++) {
        if (proof[i].hash.len != HASH_LEN)
            return false;
        memcpy(hashes[i], proof[i].hash.p, HASH_LEN);
    }
    merkle_range_root(range, root);
    return merkle_verify_consistency(range->size, root, head->size, head->root, (const uint8_t(*)[HASH_LEN])hashes,
                                     (unsigned)count) == 0;
}
