/* log_restore: entries of this log that were lost here come back as they were, from a mirror's segment. */
#include "common/ledger/entry.h"
#include "node/ledger/held.h"
#include "node/ledger/log_inside.h"
#include "node/ledger/lost.h"
#include "node/ledger/mirror.h"
#include "node/ledger/tree_rows.h"
#include <inttypes.h>
#include <string.h>

/* What is here already must be what comes. */
static int compare(struct store_txn *txn, uint64_t index, struct bytes entry, struct err *err)
{
    struct bytes here;
    uint64_t minimum = 0;
    TRY(tree_minimum(txn, &minimum, err));
    if (index < minimum)
        return 0;
    int rc = tree_entry(txn, index, &here);
    if (rc != 0)
        return err_set(err, rc, "entry %" PRIu64 " cannot be read", index);
    if (!bytes_equal(here, entry))
        return err_set(err, ERR_INTEGRITY, "a mirror's entry %" PRIu64 " differs from this log's", index);
    return 0;
}

static int restore_one(struct node_log *l, struct store_txn *txn, uint64_t index, struct bytes entry, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    if (index < l->tree.range.size)
        return compare(txn, index, entry, err);
    TRY(entry_parse(entry, &m, err));
    TRY(tree_follow(&l->tree, txn, &m->entry, err));
    TRY(lost_put(txn, &m->entry, err));
    return tree_write(&l->tree, txn, entry, err);
}

/* Is what is here now, or its part that was compared, what the note was signed over? Of a restore that was interrupted
 * more may be here than this piece holds: that was checked when it came. */
static int check_note(struct node_log *l, struct store_txn *txn, uint64_t end, struct err *err)
{
    const struct msg_segment *s = l->restore.segment;
    struct tree_head head = {.size = l->restore.note.size};
    struct held_log own = {txn, OWN_LOG};
    struct merkle_range range = l->tree.range;
    memcpy(head.root, l->restore.note.root, HASH_LEN);
    uint64_t upto = head.size <= range.size ? head.size : end;
    int rc = upto < range.size ? held_range(&own, upto, &range) : 0;
    if (rc != 0)
        return err_set(err, rc, "the tree cannot be read");
    if (!range_leads_to(&range, s->proof.at, range.size == head.size ? 0 : s->proof.count, &head))
        return err_set(err, ERR_INTEGRITY,
                       "the first %" PRIu64 " entries do not lead to the checkpoint of size %" PRIu64, range.size,
                       head.size);
    l->restore.whole = head.size == l->tree.range.size;
    return 0;
}

/* All of it was lost here, and others keep no more than the end of it. */
static bool is_snapshot(const struct node_log *l)
{
    const struct msg_segment *s = l->restore.segment;
    return l->tree.range.size == 0 && s->from > 0 && s->range.count > 0 && s->entries.count > 0;
}

static int begin_snapshot(struct node_log *l, struct store_txn *txn, struct err *err)
{
    const struct msg_segment *s = l->restore.segment;
    struct merkle_range low;
    if (!pruned_range(s->range.at, s->range.count, s->from, &low))
        return err_set(err, ERR_FORMAT, "the hashes below entry %" PRIu64 " are not those of a pruned log", s->from);
    TRY(held_begin_own(txn, &low, err));
    l->tree.range = l->tree.verified = low;
    return 0;
}

static int restore_all(struct node_log *l, struct store_txn *txn, struct err *err)
{
    const struct msg_segment *s = l->restore.segment;
    if (is_snapshot(l))
        TRY(begin_snapshot(l, txn, err));
    for (size_t i = 0; i < s->entries.count; i++)
        TRY(restore_one(l, txn, s->from + i, s->entries.at[i].entry, err));
    TRY(check_note(l, txn, s->from + s->entries.count, err));
    return l->restore.whole ? tree_put_checkpoint(txn, l->restore.note.size, s->note, err) : 0;
}

static int check_segment(struct node_log *l, struct err *err)
{
    const struct msg_segment *s = l->restore.segment;
    if (s->note.len > CHECKPOINT_MAX || s->entries.count > SEGMENT_COUNT_MAX)
        return err_set(err, ERR_TOO_LONG, "the segment is too long: %zu entries", s->entries.count);
    TRY(checkpoint_open(s->note, &l->key, &l->restore.note, err));
    if (s->from > l->tree.range.size && !is_snapshot(l))
        return err_set(err, ERR_INTEGRITY, "the segment starts at entry %" PRIu64 ", but only %" PRIu64 " are stored",
                       s->from, l->tree.range.size);
    if (s->from > l->restore.note.size || s->entries.count > l->restore.note.size - s->from)
        return err_set(err, ERR_FORMAT, "the segment extends beyond its checkpoint's size %" PRIu64,
                       l->restore.note.size);
    return 0;
}

static int read_back(struct node_log *l, struct err *err)
{
    CLEANUP_POINTER(store_abort) struct store_txn *txn = NULL;
    TRY(store_begin(l->store, false, &txn, err));
    return tree_verify(&l->tree, txn, err);
}

static int write_back(struct node_log *l, struct err *err)
{
    struct store_txn *txn = NULL;
    struct merkle_range range = l->tree.range, verified = l->tree.verified;
    const struct entry_order order = l->tree.order;
    TRY(check_segment(l, err));
    TRY(store_begin(l->store, true, &txn, err));
    int rc = restore_all(l, txn, err);
    rc = store_finish(txn, rc, true, err);
    if (rc != 0) {
        l->tree.range = range;
        l->tree.verified = verified;
        l->tree.order = order;
        l->reload = rc == ERR_STORAGE;
        return rc;
    }
    rc = read_back(l, err);
    l->restore.breaks = rc == ERR_INTEGRITY;
    l->reload = rc == ERR_STORAGE;
    return rc;
}

void restore_run(struct worker_job *worker)
{
    struct node_log *l = log_of(worker);
    struct err *err = &l->job.err;
    int rc = l->reload ? tree_reload(&l->tree, err) : 0;
    l->restore.breaks = rc == ERR_INTEGRITY;
    l->reload = l->reload && rc != 0;
    if (rc == 0)
        rc = write_back(l, err);
    if (rc != 0 && err->code == 0)
        (void)err_set(err, rc, "%s", err_advice_text(rc));
    l->restore.breaks = l->restore.breaks || (rc != 0 && store_is_stuck(l->store));
}

static void take_head(struct node_log *l, const struct restore *r)
{
    struct buf note;
    if (r->whole && r->note.size > l->head.size) {
        buf_init(&note, CHECKPOINT_MAX);
        buf_put(&note, r->segment->note);
        if (!buf_ok(&note)) {
            buf_done(&note);
            return; /* then it is signed again */
        }
        buf_done(&l->head_note);
        l->head_note = note;
        l->head = r->note;
        l->head_unsaved = false;
    }
    l->holds_back = !r->whole && r->note.size > l->committed;
}

void restore_finish(struct node_log *l, bool cancelled)
{
    struct err err = l->job.err;
    struct restore r = l->restore;
    l->restore = (struct restore){.done = NULL};
    l->job.in_flight = false;
    l->committed = l->tree.range.size;
    l->order = l->tree.order;
    if (cancelled)
        (void)err_set(&err, ERR_CLOSED, "the log is stopping");
    if (err.code == 0)
        take_head(l, &r);
    if (r.breaks && !cancelled)
        log_break(l, &err);
    if (l->halted)
        err = l->broken;
    if (err.code == 0 && r.whole)
        log_tell_head(l, r.note.size, r.note.root);
    r.done(r.arg, err.code != 0 ? &err : NULL);
    if (l->broken.code != 0)
        log_drop_all(l);
}
