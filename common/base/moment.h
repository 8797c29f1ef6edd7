/* moment: reads a point in time from a command line. */
#ifndef ENFILADE_COMMON_BASE_MOMENT_H
#define ENFILADE_COMMON_BASE_MOMENT_H

#include "common/base/err.h"
#include <stdint.h>

/* For an age or a lifetime, where people write "6m" for six months. ERR_USAGE for "1m" to "36m". */
MUST_CHECK int moment_refuse_months(const char *text, const char *option, struct err *err);

/* Reads a time, a date or an age. A date means the start of that day in UTC, or with is_end the start of the next.
 * Unless it is an end, an age must pass moment_refuse_months. ERR_USAGE, with a text that begins with `option`. */
MUST_CHECK int moment_parse(const char *text, const char *option, uint64_t now_ms, bool is_end, uint64_t *ret_ms,
                            struct err *err);

#endif
