/* backup_monitor: runs one job at a time. */
#include "node/metrics/backup_monitor.h"

#define PERIOD_MS 5000u

static void read_files(struct worker_job *job)
{
    struct backup_monitor *m = (struct backup_monitor *)job;
    backup_state_read(m->config, &m->found);
}

static void on_read(struct worker_job *job, bool cancelled)
{
    struct backup_monitor *m = (struct backup_monitor *)job;
    m->is_running = false;
    m->is_known = !cancelled;
    m->state = m->found;
}

void backup_monitor_tick(struct backup_monitor *m, const struct node *n)
{
    const uint64_t now_ms = clock_monotonic_ms(&n->clock);
    if (m->is_running || now_ms < m->next_ms)
        return;

    m->next_ms = now_ms + PERIOD_MS;
    m->config = n->config;
    m->job = (struct worker_job){.run = read_files, .done = on_read};
    m->is_running = worker_submit(n->store_thread, &m->job) == 0;
}
