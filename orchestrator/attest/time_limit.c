/* time_limit: measures a time limit on the monotonic clock. */
#include "orchestrator/attest/time_limit.h"
#include "common/base/clock.h"

struct time_limit time_limit_start(uint64_t span_ms, const atomic_bool *stop)
{
    return (struct time_limit){clock_system_monotonic_ms(), span_ms, stop};
}

uint64_t time_limit_used_ms(const struct time_limit *l)
{
    return clock_system_monotonic_ms() - l->from_ms;
}

int time_limit_check(const struct time_limit *l, struct err *err)
{
    if (time_limit_used_ms(l) < l->span_ms && (l->stop == NULL || !*l->stop))
        return 0;
    return err_set(err, ERR_DEADLINE, "not finished within %u ms", (unsigned)l->span_ms);
}
