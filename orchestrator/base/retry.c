/* retry: the rules for retries. */
#include "orchestrator/base/retry.h"
#include "common/base/err.h"
#include "common/base/minmax.h"

#define TRY_MIN_MS 1000 /* a shorter attempt would time out and hide the real error */

bool retry_is_transient(int code)
{
    if (code >= 0 || code == ERR_CANCELLED)
        return false;
    /* Clocks get set, and documents renewed. */
    return code == ERR_CLOCK || code == ERR_EXPIRED || err_advice(code) == ADVICE_HERE ||
           err_exit(code) == EXIT_UNAVAILABLE;
}

uint64_t retry_pause_ms(uint64_t spent_ms, uint64_t named_ms, uint64_t chance)
{
    uint64_t ms = min_u64(max_u64(spent_ms / 10, RETRY_PAUSE_MIN_MS), RETRY_PAUSE_MAX_MS);

    ms += chance % (ms / 4);

    return max_u64(ms, min_u64(named_ms, UINT32_MAX)); /* at most 49 days, so that sums with it do not overflow */
}

uint64_t retry_try_ms(uint64_t spent_ms, uint64_t wait_ms, uint64_t deadline_ms)
{
    uint64_t left_ms = wait_ms > spent_ms ? wait_ms - spent_ms : 0;
    if (left_ms < TRY_MIN_MS)
        return 0;
    return min_u64(left_ms, deadline_ms);
}
