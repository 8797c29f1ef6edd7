/* watchdog: raises SIGALRM when one call into a PKCS#11 module takes too long. */
#include "node/tokend/watchdog.h"
#include "common/base/clock.h"
#include <unistd.h>

#define RESET_INTERVAL_MS 10 /* a fast token does not pay a system call for each of its calls */

static unsigned running_limit_s;
static uint64_t started_ms;

void watchdog_start(unsigned limit_s)
{
    running_limit_s = limit_s;
    started_ms = clock_system_monotonic_ms();
    (void)alarm(limit_s);
}

unsigned watchdog_stop(void)
{
    const unsigned limit_s = running_limit_s;
    watchdog_start(0);
    return limit_s;
}

void watchdog_reset(void)
{
    if (running_limit_s > 0 && clock_system_monotonic_ms() - started_ms >= RESET_INTERVAL_MS)
        watchdog_start(running_limit_s);
}
