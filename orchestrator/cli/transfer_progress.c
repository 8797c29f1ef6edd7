/* transfer_progress: prints whole lines, so that they can be read in a log too. */
#include "orchestrator/cli/transfer_progress.h"
#include "common/base/clock.h"
#include "common/base/heap.h"
#include <inttypes.h>
#include <stdio.h>

#define FIRST_MS 1000u
#define PERIOD_MS 3000u

void transfer_progress_print(uint64_t done_len, uint64_t len)
{
    static uint64_t due_ms;
    uint64_t now_ms = clock_system_monotonic_ms();
    heap_expect_transfer();

    if (due_ms == 0)
        due_ms = now_ms + FIRST_MS;
    if (now_ms < due_ms)
        return;

    due_ms = now_ms + PERIOD_MS;
    (void)fprintf(stderr, "enfilade: transferred %" PRIu64 " of %" PRIu64 " MiB\n", done_len >> 20, len >> 20);
}

void transfer_progress_ignore([[maybe_unused]] uint64_t done_len, [[maybe_unused]] uint64_t len)
{
    heap_expect_transfer();
}
