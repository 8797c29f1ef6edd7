/* removal_sweep: runs one portion of a pass at a time on the store thread. */
#include "node/documents/removal_sweep.h"
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/documents/shelf_records.h"
#include "common/documents/shelf_team.h"
#include "node/documents/feed_store.h"
#include <string.h>

#define PAUSE_TICKS_AFTER_ERROR 60u

static void delete_portion(struct worker_job *job)
{
    struct removal_sweep *s = (struct removal_sweep *)job;
    struct store_txn *t = NULL;
    int rc = store_begin(s->node->store, true, &t, &s->err);
    if (rc == 0)
        rc = removals_delete_due(t, &s->pass, &s->err);
    rc = store_finish(t, rc, s->pass.deleted_count > 0, &s->err);

    (void)err_complete(&s->err, rc);
}

static void finish(struct removal_sweep *s, bool is_complete)
{
    s->is_running = false;
    if (s->deleted_count > 0)
        log_info("deleted %zu envelopes that their owners had removed", s->deleted_count);
    if (s->err.code != 0 && !s->node->draining)
        log_warn("cannot delete removed envelopes: %s", s->err.text);

    if (is_complete)
        return;
    s->pause_ticks = PAUSE_TICKS_AFTER_ERROR;
    memset(s->status_hash, 0, sizeof(s->status_hash));
}

static void on_portion_done(struct worker_job *job, bool cancelled)
{
    struct removal_sweep *s = (struct removal_sweep *)job;
    if (cancelled || s->err.code != 0) {
        finish(s, false);
        return;
    }

    for (size_t i = 0; i < s->pass.deleted_count; i++)
        shelf_forget_envelope(s->node->shelf, s->pass.deleted[i]);
    s->deleted_count += s->pass.deleted_count;

    s->pause_ticks += !s->pass.is_done; /* a longer pass is followed by a longer pause */
    if (s->pass.is_done || s->node->draining || worker_submit(s->node->store_thread, &s->job) != 0)
        finish(s, s->pass.is_done);
}

/* Returns false if nothing is marked. */
static bool read_feed_number(const struct node *n, uint64_t *ret)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct feed_position head = {.number = 0};
    uint64_t removed = 0;
    bool has_marks = store_begin(n->store, false, &t, NULL) == 0 && removals_bytes(t, NULL, &removed) == 0 &&
                     removed > 0 && feed_store_head(t, &head) == 0;
    *ret = head.number;
    return has_marks;
}

/* A node that is catching up may have missed a restore. One whose status has expired may be cut off. One that
 * lacks the list of a removal cannot tell which records count. */
void removal_sweep_tick(struct removal_sweep *s, struct node *n)
{
    uint64_t now_ms = 0, feed_number = 0;
    if (s->is_running || n->is_catching_up || shelf_team_next_missing(n->shelf, &(size_t){0}) != NULL)
        return;
    if (node_now(n, &now_ms, NULL) != 0 || shelf_fresh(n->shelf, now_ms, NULL) != 0)
        return;

    if (s->pause_ticks > 0) {
        s->pause_ticks--;
        return;
    }

    if (!read_feed_number(n, &feed_number))
        return;

    /* Another pass is needed only if a window has ended, or if the feed or the status has changed. */
    const struct document *status = shelf_status(n->shelf);
    bool is_due = s->pass.next_due_ms != 0 && s->pass.next_due_ms <= now_ms;
    if (!is_due && feed_number == s->feed_number && hash_equal(status->hash, s->status_hash))
        return;

    *s = (struct removal_sweep){.job = {.run = delete_portion, .done = on_portion_done},
                                .node = n,
                                .pass.now_ms = now_ms,
                                .pass.steady_since_ms = now_ms - node_steady_ms(n),
                                .is_running = true,
                                .feed_number = feed_number};
    memcpy(s->status_hash, status->hash, HASH_LEN);
    removals_read_windows(n->shelf, &s->pass.windows);

    if (worker_submit(n->store_thread, &s->job) != 0)
        finish(s, false);
}
