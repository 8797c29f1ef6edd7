/* tree: Merkle nodes in and out of the store. */
#include "node/ledger/tree.h"
#include "common/base/cleanup.h"
#include "common/ledger/entry.h"
#include "node/ledger/held.h"
#include "node/ledger/tree_rows.h"
#include "node/store/store_rows.h"
#include <inttypes.h>
#include <string.h>

int tree_prove(struct store_txn *txn, uint64_t index, uint64_t size, uint8_t ret_proof[MERKLE_PROOF_MAX][HASH_LEN],
               unsigned *ret_count)
{
    struct held_log own = {txn, OWN_LOG};
    struct tree_head head = {.size = size};
    TRY(merkle_inclusion(index, size, held_node, &own, ret_proof, ret_count));
    if (index >= lazy_verify_tail_start(OWN_LOG, 0, size))
        return 0;
    TRY(held_root(&own, size, head.root));
    return lazy_verify_entries(&own, index, index + 1, &head);
}

/* ---- writing */

struct put {
    struct store_txn *txn;
    struct err *err;
    int rc;
};

static void put_node(void *arg, unsigned level, uint64_t index, const uint8_t hash[HASH_LEN])
{
    struct put *p = arg;
    uint8_t key[TREE_NODE_KEY_LEN];
    tree_node_key(level, index, key);
    if (p->rc == 0)
        p->rc = store_put(p->txn, STORE_NODES, BYTES_OF(key), BYTES(hash, HASH_LEN), true, p->err);
}

int tree_write(struct tree *t, struct store_txn *txn, struct bytes entry, struct err *err)
{
    uint8_t leaf[HASH_LEN];
    struct put p = {txn, err, 0};
    TRY(store_put(txn, STORE_ENTRIES, STORE_NUMBER(t->range.size), entry, true, err));
    merkle_leaf(entry, leaf);
    merkle_range_append(&t->range, leaf, put_node, &p);
    return p.rc;
}

int tree_follow(struct tree *t, struct store_txn *txn, const struct msg_entry *e, struct err *err)
{
    const uint64_t resets = t->order.resets;
    if (e->index != t->range.size || entry_order_add(&t->order, e) != 0)
        return err_set(err, ERR_INTEGRITY, "entry %" PRIu64 " does not continue the stored log", t->range.size);
    if (t->order.resets == resets)
        return 0;

    CLEANUP(record_done) struct mirror_record r;
    TRY(record_get(txn, OWN_LOG, &r, err));
    r.order = t->order;
    return record_put(txn, OWN_LOG, &r, err);
}

int tree_put_checkpoint(struct store_txn *txn, uint64_t size, struct bytes note, struct err *err)
{
    uint8_t key[8];
    uint64_t count = 0;
    u64be_put(size, key);
    TRY(store_put(txn, STORE_CHECKPOINTS, BYTES_OF(key), note, false, err));
    int rc = store_count(txn, STORE_CHECKPOINTS, &count);
    for (; rc == 0 && count > STORE_CHECKPOINTS_MAX; count--) {
        struct bytes oldest, value;
        rc = store_seek(txn, STORE_CHECKPOINTS, BYTES_NONE, &oldest, &value);
        if (rc == 0 && oldest.len != sizeof(key))
            rc = ERR_NOT_FOUND;
        if (rc == 0)
            rc = store_delete(txn, STORE_CHECKPOINTS, STORE_KEY(oldest)); /* a copy, because deleting ends the view */
    }
    return rc == 0 ? 0 : err_set(err, rc, "old checkpoints cannot be removed");
}

/* ---- reading back */

int tree_verify(struct tree *t, struct store_txn *txn, struct err *err)
{
    while (t->verified.size < t->range.size) {
        struct bytes entry;
        uint8_t leaf[HASH_LEN];
        uint64_t index = t->verified.size;
        int rc = tree_entry(txn, index, &entry);
        if (rc != 0)
            return err_set(err, rc, "entry %" PRIu64 " cannot be read back", index);
        merkle_leaf(entry, leaf);
        merkle_range_append(&t->verified, leaf, NULL, NULL);
    }
    if (!range_is(&t->verified, &t->range))
        return err_set(err, ERR_INTEGRITY,
                       "the tree of %" PRIu64 " entries differs from the one computed when they were written",
                       t->range.size);
    return 0;
}

static int read_last_time(struct store_txn *txn, uint64_t size, uint64_t *ret_ms, struct err *err)
{
    struct bytes bytes;
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    *ret_ms = 0;
    if (size == 0)
        return 0;
    int rc = tree_entry(txn, size - 1, &bytes);
    if (rc == 0 && (entry_parse(bytes, &m, err) != 0 || m->entry.index != size - 1))
        rc = ERR_INTEGRITY;
    if (rc == 0)
        *ret_ms = m->entry.time_ms;
    return rc == 0 ? 0 : err_set(err, rc, "entry %" PRIu64 " cannot be read", size - 1);
}

static int read_order(struct store_txn *txn, uint64_t size, struct entry_order *ret, struct err *err)
{
    CLEANUP(record_done) struct mirror_record r;
    TRY(record_get(txn, OWN_LOG, &r, err));
    *ret = r.order;
    return read_last_time(txn, size, &ret->last_ms, err);
}

int tree_reload(struct tree *t, struct err *err)
{
    CLEANUP_POINTER(store_abort) struct store_txn *txn = NULL;
    uint64_t size = 0;
    TRY(store_begin(t->store, false, &txn, err));
    TRY(tree_size(txn, &size, err));
    if (size < t->verified.size)
        return err_set(err, ERR_INTEGRITY, "the store holds %" PRIu64 " entries where %" PRIu64 " were committed", size,
                       t->verified.size);

    struct merkle_range range;
    struct entry_order order;
    TRY(held_read_range(&(struct held_log){txn, OWN_LOG}, size, &range, err));
    TRY(read_order(txn, size, &order, err));

    t->range = range;
    t->order = order;
    return tree_verify(t, txn, err);
}

/* ---- recomputing: the tail at start, the rest later */

struct load {
    struct merkle_range *range; /* as recomputed */
    uint64_t end;               /* where it stops */
    struct store_txn *txn;
    const struct note_key *key;
    struct tree_head confirmed; /* of the newest confirmed checkpoint; size 0: none */
    struct err *err;
    int rc;
};

static void compare_node(void *arg, unsigned level, uint64_t index, const uint8_t hash[HASH_LEN])
{
    struct load *l = arg;
    uint8_t stored[HASH_LEN];
    char was[2 * HASH_LEN + 1], is[2 * HASH_LEN + 1];
    if (l->rc != 0)
        return;
    l->rc = tree_node(l->txn, level, index, stored);
    if (l->rc != 0) {
        (void)err_set(l->err, l->rc, "%s %" PRIu64 " of level %u is missing", level == 0 ? "leaf" : "node", index,
                      level);
        return;
    }
    if (memcmp(stored, hash, HASH_LEN) == 0)
        return;
    hex_encode(BYTES_OF(stored), was);
    hex_encode(BYTES(hash, HASH_LEN), is);
    if (level == 0)
        l->rc = err_set(l->err, ERR_INTEGRITY, "entry %" PRIu64 " was altered: leaf hash stored %s, recomputed %s",
                        index, was, is);
    else
        l->rc =
            err_set(l->err, ERR_INTEGRITY, "node %" PRIu64 " of level %u was altered: hash stored %s, recomputed %s",
                    index, level, was, is);
}

/* Was what is stored what was signed at this size? */
static void compare_checkpoint(struct load *l)
{
    uint8_t root[HASH_LEN];
    struct bytes note;
    struct checkpoint c;
    uint64_t size = l->range->size;
    int rc = store_get(l->txn, STORE_CHECKPOINTS, STORE_NUMBER(size), &note);
    if (rc == ERR_NOT_FOUND && l->confirmed.size != size)
        return;
    merkle_range_root(l->range, root);
    if (l->confirmed.size == size && !head_is(&l->confirmed, size, root)) {
        l->rc = err_set(l->err, ERR_INTEGRITY, "the first %" PRIu64 " entries are not those that were confirmed", size);
        return;
    }
    if (rc == ERR_NOT_FOUND)
        return;
    if (rc == 0 && (checkpoint_open(note, l->key, &c, l->err) != 0 || c.size != size)) {
        l->rc = err_wrap(l->err, ERR_INTEGRITY, "the stored checkpoint of size %" PRIu64 " does not verify with key %s",
                         size, l->key->name);
        return;
    }
    if (rc != 0)
        l->rc = err_set(l->err, rc, "the checkpoint of size %" PRIu64 " cannot be read", size);
    else if (memcmp(root, c.root, HASH_LEN) != 0)
        l->rc = err_set(l->err, ERR_INTEGRITY, "the first %" PRIu64 " entries are not those that were signed", size);
}

static bool load_entry(void *arg, struct bytes key, struct bytes value)
{
    struct load *l = arg;
    uint8_t leaf[HASH_LEN];
    uint64_t index = l->range->size;
    if (tree_index(key) != index) {
        l->rc = err_set(l->err, ERR_INTEGRITY, "entry %" PRIu64 " is missing", index);
        return false;
    }
    merkle_leaf(value, leaf);
    merkle_range_append(l->range, leaf, compare_node, l);
    if (l->rc == 0)
        compare_checkpoint(l);
    return l->rc == 0 && l->range->size < l->end;
}

static int read_head(struct load *l, struct checkpoint *ret_head, struct buf *ret_note)
{
    struct bytes key, note;
    *ret_head = (struct checkpoint){.size = 0};
    int rc = store_last(l->txn, STORE_CHECKPOINTS, &key, &note);
    if (rc == ERR_NOT_FOUND)
        return 0;
    if (rc != 0)
        return err_set(l->err, rc, "the checkpoints cannot be read");
    if (tree_index(key) > l->range->size)
        return err_set(l->err, ERR_INTEGRITY,
                       "the store holds %" PRIu64 " entries, but a checkpoint of %" PRIu64 " was signed",
                       l->range->size, tree_index(key));
    TRY(checkpoint_open(note, l->key, ret_head, l->err));
    buf_put(ret_note, note);
    return buf_ok(ret_note) ? 0 : err_set(l->err, ERR_NOMEM, "no memory for the checkpoint");
}

/* Where the pruned part ends: its hashes stand in the record and among the nodes, and every later root covers them. */
static int load_low(struct load *l)
{
    CLEANUP(record_done) struct mirror_record r;
    TRY(record_get(l->txn, OWN_LOG, &r, l->err));
    *l->range = r.low;
    l->confirmed = r.confirmed.head;

    struct merkle_range stored;
    TRY(held_read_range(&(struct held_log){l->txn, OWN_LOG}, r.low.size, &stored, l->err));
    if (!range_is(&stored, l->range))
        return err_set(l->err, ERR_INTEGRITY, "the hashes of the entries pruned below entry %" PRIu64 " were altered",
                       stored.size);
    if (stored.size > 0)
        compare_checkpoint(l);
    return l->rc;
}

static int load_entries(struct load *l)
{
    int rc = store_scan(l->txn, STORE_ENTRIES, STORE_NUMBER(l->range->size), load_entry, l);
    return rc == 0 ? l->rc : err_set(l->err, rc, "the entries cannot be read");
}

/* The tail is counted from the newest checkpoint: its root vouches for the hashes that are taken here. */
static int skip_to_tail(struct load *l)
{
    struct bytes key, note;
    uint64_t size = 0;
    if (store_last(l->txn, STORE_CHECKPOINTS, &key, &note) != 0 || tree_size(l->txn, &size, NULL) != 0 ||
        tree_index(key) > size)
        return 0; /* nothing vouches */
    uint64_t tail = lazy_verify_tail_start(OWN_LOG, l->range->size, tree_index(key));
    return held_read_range(&(struct held_log){l->txn, OWN_LOG}, tail, l->range, l->err);
}

int tree_load(struct tree *t, struct store *store, const struct note_key *key, struct checkpoint *ret_head,
              struct buf *ret_note, struct err *err)
{
    *t = (struct tree){.store = store};
    struct load l = {.range = &t->range, .end = UINT64_MAX, .key = key, .err = err};
    merkle_range_init(&t->range);
    TRY(store_begin(store, false, &l.txn, err));
    bool is_damaged = lazy_verify_is_marked_damaged(&(struct held_log){l.txn, OWN_LOG});
    int rc = load_low(&l);
    if (rc == 0 && !is_damaged)
        rc = skip_to_tail(&l);
    if (rc == 0)
        rc = load_entries(&l);
    if (rc == 0)
        rc = read_head(&l, ret_head, ret_note);
    if (rc == 0)
        rc = read_order(l.txn, t->range.size, &t->order, err);
    t->verified = t->range;
    store_abort(l.txn);
    if (rc == 0 && is_damaged)
        (void)!lazy_verify_mark_damaged(store, OWN_LOG, false, NULL); /* else the next start is slow too */
    return rc;
}

int tree_scrub(struct store *store, const struct note_key *key, uint64_t count, struct scrub_progress *io,
               struct err *err)
{
    struct merkle_range range;
    struct load l = {.range = &range, .key = key, .err = err};
    uint64_t size = 0;
    merkle_range_init(&range);
    TRY(store_begin(store, false, &l.txn, err));
    int rc = load_low(&l);
    if (io->range.size > range.size)
        range = io->range;
    l.end = range.size + count;
    if (rc == 0)
        rc = load_entries(&l);
    if (rc == 0)
        rc = tree_size(l.txn, &size, err);
    store_abort(l.txn);
    *io = (struct scrub_progress){range, size > range.size ? size - range.size : 0};
    return rc;
}
