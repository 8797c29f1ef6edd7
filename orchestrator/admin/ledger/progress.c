/* progress: uses one timer for the whole command. */
#include "orchestrator/admin/ledger/progress.h"
#include "common/base/clock.h"
#include <inttypes.h>
#include <stdio.h>

#define EVERY_MS 1000u
#define EVERY_ENTRIES 4096u /* entries between two readings of the clock; short logs never reach it */

static uint64_t due_ms = UINT64_MAX;

void progress_begin(void)
{
    due_ms = clock_system_monotonic_ms() + EVERY_MS;
}

void progress_report_slow(const char *doing, const char *name, uint64_t done, uint64_t all)
{
    if (clock_system_monotonic_ms() < due_ms)
        return;
    (void)fprintf(stderr, "%s %s: entry %" PRIu64 " of %" PRIu64 "\n", doing, name, done, all);
    progress_begin();
}

void progress_report(const char *doing, const char *name, uint64_t done, uint64_t all)
{
    if (done > 0 && done % EVERY_ENTRIES == 0)
        progress_report_slow(doing, name, done, all);
}
