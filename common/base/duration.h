/* duration: defines the units of time, and reads the durations of all command lines. */
#ifndef ENFILADE_COMMON_BASE_DURATION_H
#define ENFILADE_COMMON_BASE_DURATION_H

#include "common/base/err.h"
#include <stdint.h>

#define MINUTE_MS UINT64_C(60000)
#define HOUR_MS (60 * MINUTE_MS)
#define DAY_MS (24 * HOUR_MS)
#define WEEK_MS (7 * DAY_MS)

/* Reads whole numbers with the units y (365 days), mo (30 days), w, d, h, min or m, and s, largest first, such as "6mo"
 * or "1h30m". "0" needs no unit. Each number may be up to ten million, and stand for up to as many days. ERR_FORMAT. */
MUST_CHECK int duration_parse(const char *text, uint64_t *ret_ms);

#endif
