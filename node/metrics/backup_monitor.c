/* backup_monitor: runs one job at a time. */
#include "node/metrics/backup_monitor.h"
#include "common/base/file.h"
#include "common/documents/data_export.h"
#include <limits.h>
#include <unistd.h>

#define PERIOD_MS 5000u

static void read_files(struct worker_job *job)
{
    struct backup_monitor *m = (struct backup_monitor *)job;
    backup_state_read(m->node->config, &m->found);

    char path[PATH_MAX];
    if (file_join(m->node->config->state, DATA_EXPORT_REFETCH_FILE, path, sizeof(path), NULL) == 0)
        m->was_asked_to_refetch = unlink(path) == 0;
}

static void on_read(struct worker_job *job, bool cancelled)
{
    struct backup_monitor *m = (struct backup_monitor *)job;
    m->is_running = false;
    m->is_known = !cancelled;
    m->state = m->found;
    m->node->has_found_damage |= m->was_asked_to_refetch;
}

void backup_monitor_tick(struct backup_monitor *m, struct node *n)
{
    const uint64_t now_ms = clock_monotonic_ms(&n->clock);
    if (m->is_running || now_ms < m->next_ms)
        return;

    m->next_ms = now_ms + PERIOD_MS;
    m->node = n;
    m->job = (struct worker_job){.run = read_files, .done = on_read};
    m->is_running = worker_submit(n->store_thread, &m->job) == 0;
}
