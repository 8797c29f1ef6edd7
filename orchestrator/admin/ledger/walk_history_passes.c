/* walk_history_passes: reads the logs a second time if a walk may have begun or ended among the skipped entries. */
#include "common/base/duration.h"
#include "common/base/minmax.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/ledger/walk_history.h"
#include <stdlib.h>
#include <string.h>

/* Keeps only the finding that a copy was altered. */
static void forget_results(struct walk_history *c)
{
    for (size_t i = 0; i < c->coverage.keyed_count; i++) {
        c->source[i] = (struct log_source){.err = c->source[i].err};
        c->coverage.logs[i].is_read = false;
        c->coverage.logs[i].read_size = 0;
    }

    temp_file_truncate(&c->event_file, 0);
    free(c->walk_records);
    c->walk_records = NULL;
    c->walk_record_count = 0;
    c->changes.count = 0;
    c->rules.count = 0;
    c->totals.count = 0;
    memset(&c->stats, 0, sizeof(c->stats));
}

int walk_history_read(struct walk_history *c, struct err *err)
{
    c->source = alloc_in(&c->memory, c->coverage.keyed_count + 1, sizeof(*c->source));

    /* A quarter more costs little, and saves a long period the second pass. */
    const uint64_t period_ms = c->coverage.now_ms - min_u64(c->filter.since_ms, c->coverage.now_ms);
    c->lead_ms = min_u64(CLOCK_SKEW_MS + period_ms / 4, DAY_MS);
    TRY(walk_history_read_logs(c, err));
    TRY(walk_history_build(c, err));
    if (!c->has_skipped || c->needed_lead_ms <= c->lead_ms)
        return 0;

    forget_results(c);
    c->lead_ms = c->needed_lead_ms;
    TRY(walk_history_read_logs(c, err));
    return walk_history_build(c, err);
}
