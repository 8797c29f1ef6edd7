/* store_monitor: runs one job at a time, which reads the logs only if the store is half full. */
#include "node/operator/store_monitor.h"
#include "common/base/minmax.h"
#include "node/ledger/retention.h"
#include "node/store/store_migrate.h"

#define PERIOD_MS 5000u

/* Pruning leaves 80 %. A store that holds just 90 days grows by 3 % more while a restarted node may not prune. */
#define OVERFULL_PERCENT 83u

/* Without retention_days, a few entries from a quiet past must not hide that all the others are recent. */
#define OLD_ENTRIES_DIVISOR 32u

static bool has_old_entries(const struct store_monitor *m)
{
    const struct roster *roster = &m->roster->roster;
    const bool is_default = retention_is_default(roster->retention_days, store_is_new(m->node->store));
    const uint64_t keep_ms = (is_default ? RETENTION_SHORT_DAYS : roster->retention_days) * RETENTION_DAY_MS;
    if (keep_ms == 0)
        return false;

    /* A steady store has just lost the entries that were old enough, so those that will be next count too. */
    const uint64_t age_ms = keep_ms - keep_ms / 16;
    struct retention_count count = {0, 0};
    for (const struct roster_node *n = roster->nodes; n < roster->nodes + roster->count; n++) {
        const struct bytes author = str_equal(n->name, m->node->config->name) ? BYTES_NONE : bytes_str(n->name);
        retention_count_add(m->node->store, author, age_ms, m->now_ms, &count);
    }
    return count.old > (is_default ? count.all / OLD_ENTRIES_DIVISOR : 0);
}

static void measure(struct worker_job *job)
{
    struct store_monitor *m = (struct store_monitor *)job;
    if (store_fill(m->node->store, &m->fill, NULL) == 0)
        m->cannot_prune = retention_percent(&m->fill) >= RETENTION_WARN_PERCENT && !has_old_entries(m);
}

/* A node prunes only after it has run for one period, so no restart shortens what it remembers. */
static void remember_limit(struct store_monitor *m)
{
    const uint64_t now_ms = clock_monotonic_ms(&m->node->clock);
    if (now_ms >= m->period_end_ms) {
        m->previous_largest_limit = m->largest_limit;
        m->largest_limit = 0;
        m->period_end_ms = now_ms + NODE_STEADY_MS_MAX;
    }

    m->largest_limit = max_u64(m->largest_limit, m->fill.limit);
    m->node->lasting_store_limit = max_u64(m->largest_limit, m->previous_largest_limit);
}

static void on_measured(struct worker_job *job, bool cancelled)
{
    struct store_monitor *m = (struct store_monitor *)job;
    document_unref(m->roster);
    m->roster = NULL;
    if (cancelled || m->fill.limit == 0)
        return;

    struct node_counters *c = &m->node->counters;
    c->store_percent = retention_percent(&m->fill);
    c->store_limited_by_disk = m->fill.is_disk;
    c->store_overfull = c->store_percent >= OVERFULL_PERCENT;
    c->store_cannot_prune = m->cannot_prune;
    m->node->percent_with_names = retention_percent_with_names(&m->fill);
    remember_limit(m);
}

void store_monitor_tick(struct store_monitor *m, struct node *n)
{
    const uint64_t now_ms = clock_monotonic_ms(&n->clock);
    struct document *roster = shelf_roster(n->shelf);
    if (m->roster != NULL || now_ms < m->next_ms || roster == NULL)
        return;

    m->job = (struct worker_job){.run = measure, .done = on_measured};
    m->node = n;
    m->next_ms = now_ms + PERIOD_MS;
    m->roster = document_ref(roster);
    m->now_ms = node_believed_ms(n);
    m->fill.limit = 0;
    if (worker_submit(n->store_thread, &m->job) != 0)
        on_measured(&m->job, true);
}
