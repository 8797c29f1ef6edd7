/* retry: the rules for retries. */
#include "orchestrator/base/retry.h"
#include "common/base/err.h"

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
    uint64_t ms = spent_ms / 10;
    if (ms < RETRY_PAUSE_MIN_MS)
        ms = RETRY_PAUSE_MIN_MS;
    if (ms > RETRY_PAUSE_MAX_MS)
        ms = RETRY_PAUSE_MAX_MS;
    ms += chance % (ms / 4);
    if (named_ms > UINT32_MAX) /* 49 days: sums with it must not overflow */
        named_ms = UINT32_MAX;
    return ms > named_ms ? ms : named_ms;
}

uint64_t retry_try_ms(uint64_t spent_ms, uint64_t wait_ms, uint64_t deadline_ms)
{
    uint64_t left_ms = wait_ms > spent_ms ? wait_ms - spent_ms : 0;
    if (left_ms < TRY_MIN_MS)
        return 0;
    return left_ms < deadline_ms ? left_ms : deadline_ms;
}
