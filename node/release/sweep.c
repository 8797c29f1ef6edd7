/* sweep: one job on the store thread at a time. */
#include "node/release/sweep.h"
#include "node/release/device_grants.h"
#include <stddef.h>

static struct sweep *sweep_of(struct worker_job *job)
{
    return (struct sweep *)((char *)job - offsetof(struct sweep, job));
}

/* The row is deleted again, but the commit still has pages to write. If it fails, store_check_writes reports that. */
static int probe_disk(struct store_txn *t)
{
    TRY(store_put(t, STORE_META, bytes_str("room"), bytes_str("?"), false, NULL));
    return store_delete(t, STORE_META, bytes_str("room"));
}

static void sweep_run(struct worker_job *job)
{
    struct sweep *s = sweep_of(job);
    struct store_txn *t = NULL;
    s->found = (struct err){.code = 0};
    s->found_reserve = (struct err){.code = 0};
    if (store_check_writes(s->node->store, &s->found) != 0)
        return;
    if (store_begin(s->node->store, true, &t, &s->found) != 0)
        return;
    (void)!store_check_reserve(t, &s->found_reserve);

    struct grant_cursor grants = s->grants;
    struct quota_cursor quotas = s->quotas;
    unsigned grants_deleted = 0, quotas_deleted = 0, holders_deleted = 0;
    int rc = grant_sweep(t, s->now_ms, CLOCK_SKEW_MS, &grants, &grants_deleted);
    if (rc == 0)
        rc = quota_sweep(t, s->now_ms, &quotas, &quotas_deleted);
    if (rc == 0)
        rc = device_grants_sweep(t, s->now_ms, &holders_deleted);

    const bool is_probe = s->idle_ticks == SWEEP_PROBE_TICKS;
    if (rc == 0 && is_probe)
        rc = probe_disk(t);

    if (store_is_dead(t))
        (void)err_set(&s->found, ERR_STORAGE, "%s/store: it is damaged or full: check the disk, and restart the node",
                      s->node->config->state);

    struct err err;
    if (rc != 0 || (grants_deleted + quotas_deleted + holders_deleted == 0 && !is_probe))
        store_abort(t);
    else
        rc = store_commit(t, &err);
    if (rc != 0)
        return;

    /* The cursors advance only if the deletions are on the disk. */
    s->grants = grants;
    s->quotas = quotas;
}

static void sweep_done(struct worker_job *job, [[maybe_unused]] bool cancelled)
{
    struct sweep *s = sweep_of(job);
    s->is_running = false;
    s->late_ticks = 0;
    s->disk = s->found;
    s->reserve = s->found_reserve;
}

bool sweep_is_hung(const struct sweep *s)
{
    return s->late_ticks >= SWEEP_HUNG_TICKS;
}

void sweep_tick(struct sweep *s)
{
    s->late_ticks += s->is_running;
    if (sweep_is_hung(s))
        (void)err_set(
            &s->disk, ERR_STORAGE,
            "%s/store: the disk has not answered for %u s: check it; the node continues when the disk responds",
            s->node->config->state, s->late_ticks);

    if (s->is_running || (s->node->log == NULL && s->node->config->hsm))
        return;

    s->job = (struct worker_job){.run = sweep_run, .done = sweep_done};
    /* Use the log's time and not the clock's, so that a clock that runs ahead for a while cannot delete a live
     * grant. */
    const uint64_t now_ms = s->node->log != NULL ? node_log_last_time(s->node->log) : 0;
    s->idle_ticks = now_ms == s->now_ms ? s->idle_ticks % SWEEP_PROBE_TICKS + 1 : 0;
    s->now_ms = now_ms;
    s->is_running = worker_submit(s->node->store_thread, &s->job) == 0;
}
