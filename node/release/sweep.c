/* sweep: one job on the store thread at a time. */
#include "node/release/sweep.h"
#include "node/release/holders.h"
#include <stddef.h>

static struct sweep *sweep_of(struct worker_job *job)
{
    return (struct sweep *)((char *)job - offsetof(struct sweep, job));
}

static void sweep_run(struct worker_job *job)
{
    struct sweep *s = sweep_of(job);
    struct store_txn *t = NULL;
    struct grant_cursor grants = s->grants;
    struct quota_cursor quotas = s->quotas;
    unsigned grants_deleted = 0, quotas_deleted = 0, holders_deleted = 0;
    struct err err;
    if (store_begin(s->node->store, true, &t, &err) != 0)
        return;
    int rc = grant_sweep(t, s->now_ms, CLOCK_SKEW_MS, &grants, &grants_deleted);
    if (rc == 0)
        rc = quota_sweep(t, s->now_ms, &quotas, &quotas_deleted);
    if (rc == 0)
        rc = holders_sweep(t, s->now_ms, &holders_deleted);
    if (rc != 0 || grants_deleted + quotas_deleted + holders_deleted == 0)
        store_abort(t);
    else
        rc = store_commit(t, &err);
    if (rc != 0)
        return;
    s->grants = grants;
    s->quotas = quotas;
}

static void sweep_done(struct worker_job *job, bool cancelled)
{
    (void)cancelled;
    sweep_of(job)->is_running = false;
}

void sweep_tick(struct sweep *s)
{
    if (s->is_running || s->node->log == NULL)
        return;
    s->job = (struct worker_job){.run = sweep_run, .done = sweep_done};
    /* The ledger's time, not the clock's: a clock that runs ahead and is set back must not cost a live grant. */
    s->now_ms = node_log_last_time(s->node->log);
    s->is_running = worker_submit(s->node->store_thread, &s->job) == 0;
}
