/* team_sweep: gives each pass a shelf of its own, because the node's shelf belongs to the loop. */
#include "node/documents/team_sweep.h"
#include "common/base/log.h"
#include "common/documents/shelf_team.h"
#include "node/documents/stored_notes.h"

#define RETRY_MS 10000u

/* ---- on the store thread */

static int fill_shelf(struct team_sweep *s, struct store_txn *t)
{
    enum shelf_outcome outcome;
    const struct document *d = NULL;
    TRY(shelf_new(SHELF_COMMAND, s->root->network, s->root->hash, &s->shelf));
    TRY(shelf_restore(s->shelf, s->root->note, "store", &outcome, &d, &s->err));
    s->pass.shelf = s->shelf;

    for (size_t position = 0;;) {
        const struct team_line *removal = shelf_team_next_missing(s->shelf, &position);
        struct bytes note;
        if (removal == NULL)
            return 0;
        if (stored_notes_find(t, DOCUMENT_REMOVAL, removal->list_hash, &note) == 0)
            TRY(shelf_restore(s->shelf, note, "store", &outcome, &d, &s->err));
    }
}

static void run_portion(struct worker_job *job)
{
    struct team_sweep *s = (struct team_sweep *)job;
    const size_t moved_before = s->pass.moved_count;
    struct store_txn *t = NULL;
    int rc = store_begin(s->papers->node->store, true, &t, &s->err);
    if (rc == 0 && s->shelf == NULL)
        rc = fill_shelf(s, t);
    if (rc == 0)
        rc = team_pass_step(t, &s->pass, &s->err);

    rc = store_finish(t, rc, s->pass.moved_count > moved_before, &s->err);
    (void)err_complete(&s->err, rc);
}

/* ---- on the loop */

static void finish(struct team_sweep *s, bool is_complete)
{
    const struct node *n = s->papers->node;
    if (s->err.code != 0 && !n->draining)
        log_warn("cannot set aside the documents of keys that have left a team: %s", s->err.text);
    else if (s->pass.moved_count > 0)
        log_info("set aside %zu envelopes and records of keys that have left a team", s->pass.moved_count);

    if (is_complete)
        s->papers->swept_team_changes = s->team_changes;
    else
        s->retry_ms = clock_monotonic_ms(&n->clock) + RETRY_MS;
    s->papers->written_count += s->pass.moved_count; /* so that the feed wakes its followers */

    shelf_free(s->shelf);
    document_unref(s->root);
    s->shelf = NULL;
    s->root = NULL;
}

static void on_portion_done(struct worker_job *job, bool cancelled)
{
    struct team_sweep *s = (struct team_sweep *)job;
    const struct node *n = s->papers->node;
    const bool has_failed = cancelled || s->err.code != 0;
    if (has_failed || s->pass.is_done || n->draining)
        finish(s, !has_failed && s->pass.is_done);
    else if (worker_submit(n->store_thread, &s->job) != 0)
        finish(s, false);
}

/* Documents are written in order. So once a list is on the disk, everything is that was accepted before it. */
static bool are_lists_written(const struct papers *p, const struct root *root)
{
    for (size_t i = 0; i < root->team_line_count; i++) {
        const uint8_t *hash = root->team_lines[i].list_hash;
        if (shelf_find_hash(p->node->shelf, DOCUMENT_REMOVAL, hash) != NULL &&
            !papers_is_stored(p, DOCUMENT_REMOVAL, hash))
            return false;
    }
    return true;
}

void team_sweep_tick(struct team_sweep *s, struct papers *p)
{
    const struct node *n = p->node;
    if (s->root != NULL || !papers_await_sweep(p) || n->draining || clock_monotonic_ms(&n->clock) < s->retry_ms)
        return;

    struct document *root = shelf_root(n->shelf);
    if (!s->has_had_teams && root->root.team_line_count == 0) {
        p->swept_team_changes = p->team_changes;
        return;
    }
    if (!are_lists_written(p, &root->root))
        return;

    *s = (struct team_sweep){.job = {.run = run_portion, .done = on_portion_done},
                             .papers = p,
                             .root = document_ref(root),
                             .pass.now_ms = node_believed_ms(n),
                             .team_changes = p->team_changes,
                             .has_had_teams = true};
    if (worker_submit(n->store_thread, &s->job) != 0)
        finish(s, false);
}
