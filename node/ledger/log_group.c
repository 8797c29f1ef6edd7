/* log_group: on the store thread: one group of appends into the store, then read back, with the proofs for receipts. */
#include "common/base/cleanup.h"
#include "common/ledger/entry.h"
#include "node/ledger/held.h"
#include "node/ledger/log_inside.h"
#include "node/ledger/tree_rows.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static int write_following(struct node_log *l, struct item *item, struct store_txn *txn, uint64_t time_ms)
{
    CLEANUP(buf_done) struct buf bytes;
    buf_init(&bytes, ENTRY_MAX);

    for (size_t i = 0; i < item->a->following_count; i++) {
        struct msg_entry e = item->a->following[i];
        e.index = l->tree.range.size;
        e.time_ms = time_ms;
        bytes.len = 0;
        TRY(entry_make(&e, &bytes, &item->err));
        TRY(tree_write(&l->tree, txn, buf_view(&bytes), &item->err));
    }
    return 0;
}

static uint64_t time_for(const struct node_log *l, const struct msg_entry *e)
{
    if (e->type == ENTRY_CLOCK)
        return e->time_ms;
    return l->job.now_ms > l->tree.order.last_ms ? l->job.now_ms : l->tree.order.last_ms;
}

static int write_bytes(struct node_log *l, struct item *item, struct store_txn *txn)
{
    struct log_append *a = item->a;
    struct msg_entry e = a->entry;
    const uint64_t time_ms = time_for(l, &e);
    if (l->job.no_clock.code != 0 && (e.type == ENTRY_GRANT || e.type == ENTRY_REISSUE)) {
        item->err = l->job.no_clock;
        return item->err.code;
    }
    item->index = l->tree.range.size;
    e.index = item->index;
    e.time_ms = time_ms;
    if (e.type == ENTRY_PRUNE)
        e.count = l->tree.order.resets;
    if (a->with != NULL)
        TRY(a->with(a, txn, item->index, time_ms, &item->err));
    TRY(entry_make(&e, &item->entry, &item->err));
    TRY(tree_follow(&l->tree, txn, &e, &item->err));
    TRY(tree_write(&l->tree, txn, buf_view(&item->entry), &item->err));
    return write_following(l, item, txn, time_ms);
}

/* In a transaction of its own: a refused append leaves nothing behind. */
static int write_isolated(struct node_log *l, struct item *item, struct store_txn *group)
{
    struct store_txn *txn = NULL;
    struct merkle_range before = l->tree.range;
    const struct entry_order order = l->tree.order;
    TRY(store_begin_nested(group, &txn, &item->err));
    int rc = write_bytes(l, item, txn);
    rc = store_finish(txn, rc, true, &item->err);
    if (rc != 0) {
        l->tree.range = before;
        l->tree.order = order;
    }
    return rc;
}

struct attempt {
    bool is_isolated; /* each append has a transaction of its own within the group's */
    bool needs_retry; /* otherwise: one was refused, and may have left something behind */
    size_t written;
};

/* Only a storage error ends the group. */
static int write_all(struct node_log *l, struct store_txn *txn, struct attempt *a, struct err *err)
{
    struct log_job *j = &l->job;
    if (j->save)
        TRY(tree_put_checkpoint(txn, j->head.size, buf_view(&j->note), err));
    for (struct item *item = j->group.first; item != NULL && !a->needs_retry; item = item->next) {
        if (item->receipt_only || item->state == ITEM_FAILED)
            continue;
        item->entry.len = 0;
        int rc = a->is_isolated ? write_isolated(l, item, txn) : write_bytes(l, item, txn);
        if (rc == 0) {
            item->state = ITEM_WRITTEN;
            a->written++;
            continue;
        }
        l->reload = l->reload || rc == ERR_INTEGRITY; /* the disk may hold more than this process knows */
        item_fail(item, rc, NULL);
        if (store_is_dead(txn)) {
            *err = item->err;
            return ERR_STORAGE;
        }
        a->needs_retry = !a->is_isolated;
    }
    return 0;
}

/* One transaction for the whole group. On failure nothing counts as written and the disk is asked what it holds. */
static int attempt_group(struct node_log *l, struct attempt *a, struct err *err)
{
    struct store_txn *txn = NULL;
    struct merkle_range before = l->tree.range;
    const struct entry_order order = l->tree.order;
    TRY(store_begin(l->store, true, &txn, err));
    int rc = write_all(l, txn, a, err);
    rc = store_finish(txn, rc, !a->needs_retry && (a->written > 0 || l->job.save), err);
    if (rc != 0 || a->needs_retry) {
        l->tree.range = before;
        l->tree.order = order;
    }
    l->reload = l->reload || rc != 0;
    return rc;
}

/* For a transaction within another LMDB maps and unmaps 3 MiB, which costs as much as a visit's cryptography, and
 * hardly an append is refused. So the group is first written without them. After a refusal it is thrown away, and the
 * others are written again, apart: none more than twice. */
static int write_group(struct node_log *l, struct err *err)
{
    struct attempt together = {.is_isolated = false}, apart = {.is_isolated = true};
    TRY(attempt_group(l, &together, err));
    return together.needs_retry ? attempt_group(l, &apart, err) : 0;
}

static int prove(struct store_txn *txn, struct item *item, uint64_t size)
{
    uint8_t proof[MERKLE_PROOF_MAX][HASH_LEN];
    unsigned count = 0;
    struct bytes entry;
    TRY(tree_prove(txn, item->index, size, proof, &count));
    if (item->entry.len == 0) {
        TRY(tree_entry(txn, item->index, &entry));
        buf_put(&item->entry, entry);
    }
    free(item->proof);
    item->proof = calloc(count > 0 ? count : 1, HASH_LEN);
    if (item->proof == NULL || !buf_ok(&item->entry))
        return ERR_NOMEM;
    memcpy(item->proof, proof, (size_t)count * HASH_LEN);
    item->proof_count = count;
    return 0;
}

static int check_holds(const struct item *item, uint64_t size, struct err *err)
{
    return item->index < size
               ? 0
               : err_set(err, ERR_PROOF, "entry %" PRIu64 " is not in a tree of size %" PRIu64, item->index, size);
}

/* Is the checkpoint that is asked for one of this log, of what is here, and does it hold the entry? Many ask under the
 * same one. A tree that ends below what was pruned cannot be read any more, so its size is asked first. */
static int check_under(struct node_log *l, struct store_txn *txn, struct item *item, uint64_t *ret_size)
{
    struct held_log own = {txn, OWN_LOG};
    struct checkpoint c;
    uint8_t root[HASH_LEN];
    if (l->under.note.len > 0 && bytes_equal(buf_view(&l->under.note), buf_view(&item->under))) {
        *ret_size = l->under.checkpoint.size;
        return check_holds(item, *ret_size, &item->err);
    }
    TRY(checkpoint_open(buf_view(&item->under), &l->key, &c, &item->err));
    if (c.size > l->tree.range.size)
        return err_set(&item->err, ERR_PROOF, "a checkpoint of size %" PRIu64 ", but the log has %" PRIu64 " entries",
                       c.size, l->tree.range.size);
    TRY(check_holds(item, c.size, &item->err));
    int rc = held_root(&own, c.size, root);
    if (rc == 0 && memcmp(root, c.root, HASH_LEN) != 0)
        return err_set(&item->err, ERR_PROOF, "the checkpoint of size %" PRIu64 " is not of this tree", c.size);
    TRY(rc);
    buf_done(&l->under.note);
    buf_put(&l->under.note, buf_view(&item->under));
    if (!buf_ok(&l->under.note))
        buf_done(&l->under.note); /* only remembered for speed */
    l->under.checkpoint = c;
    *ret_size = c.size;
    return 0;
}

static int look_up_entry(struct node_log *l, struct store_txn *txn, struct item *item)
{
    uint64_t minimum = 0, size = l->job.head.size;
    TRY(tree_minimum(txn, &minimum, &item->err));
    if (item->index >= l->tree.range.size)
        return ERR_NOT_FOUND;
    if (item->index < minimum)
        return err_set(&item->err, ERR_NOT_FOUND,
                       "entry %" PRIu64 " was pruned: this node keeps those from %" PRIu64 " on", item->index, minimum);
    if (item->under.len > 0)
        TRY(check_under(l, txn, item, &size));
    item->state = ITEM_WRITTEN;
    if (item->index >= size)
        return 0;
    TRY(prove(txn, item, size));
    item->state = ITEM_PROVEN;
    return 0;
}

/* Receipts for entries that are signed already; for others there is the next signature. */
static void look_up(struct node_log *l, struct store_txn *txn, struct item *item)
{
    int rc = look_up_entry(l, txn, item);
    if (rc != 0)
        item_fail(item, rc, NULL);
}

static int prepare(struct node_log *l, struct store_txn *txn, struct err *err)
{
    struct log_job *j = &l->job;
    TRY(tree_verify(&l->tree, txn, err));
    j->size = l->tree.range.size;
    merkle_range_root(&l->tree.range, j->root);
    struct list *lists[] = {&j->covered, &j->group};
    for (size_t i = 0; i < 2; i++)
        for (struct item *item = lists[i]->first; item != NULL; item = item->next) {
            int rc = item->state == ITEM_WRITTEN ? prove(txn, item, j->size) : 0;
            if (rc != 0)
                return err_set(err, rc, "entry %" PRIu64 " cannot be proven", item->index);
        }
    j->prepared = true;
    return 0;
}

static int read_back(struct node_log *l, struct err *err)
{
    struct log_job *j = &l->job;
    CLEANUP_POINTER(store_abort) struct store_txn *txn = NULL;
    int rc = store_begin(l->store, false, &txn, err);
    for (struct item *item = j->group.first; item != NULL; item = item->next)
        if (item->receipt_only && rc == 0)
            look_up(l, txn, item);
        else if (item->receipt_only)
            item_fail(item, rc, err);
    TRY(rc);
    rc = j->prepare ? prepare(l, txn, err) : 0;
    if (rc == ERR_STORAGE)
        l->reload = true;
    return rc;
}

bool group_has_writes(const struct list *list)
{
    const struct item *item = list->first;
    while (item != NULL && item->receipt_only)
        item = item->next;
    return item != NULL;
}

void group_run(struct worker_job *worker)
{
    struct node_log *l = log_of(worker);
    struct log_job *j = &l->job;
    int rc = l->reload ? tree_reload(&l->tree, &j->err) : 0;
    if (rc == 0) {
        l->reload = false;
        rc = j->save || group_has_writes(&j->group) ? write_group(l, &j->err) : 0;
        j->refused = rc != 0;
    }
    if (rc != 0) {
        for (struct item *item = j->group.first; item != NULL; item = item->next)
            if (item->state != ITEM_FAILED)
                item_fail(item, rc, &j->err);
        return;
    }
    rc = read_back(l, &j->err);
    if (rc != 0 && j->err.code == 0)
        (void)err_set(&j->err, rc, "%s", err_advice_text(rc));
}
