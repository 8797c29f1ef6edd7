/* moment: tries each spelling in turn. */
#include "common/base/moment.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DAY_LEN 10 /* 2026-12-24 */
#define MONTHS_MAX 36u

int moment_refuse_months(const char *text, const char *option, struct err *err)
{
    char *unit = NULL;
    const unsigned long count = strtoul(text, &unit, 10);
    if (strcmp(unit, "m") != 0 || count < 1 || count > MONTHS_MAX)
        return 0;
    return err_set(err, ERR_USAGE, "%s: %s could mean months or minutes. Write %lumo for months, or %lumin for minutes",
                   option, text, count, count);
}

int moment_parse(const char *text, const char *option, uint64_t now_ms, bool is_end, uint64_t *ret_ms, struct err *err)
{
    if (clock_parse(text, ret_ms) == 0)
        return 0;

    char midnight[CLOCK_TEXT_LEN + 1];
    (void)snprintf(midnight, sizeof(midnight), "%.10sT00:00:00Z", text);
    if (strlen(text) == DAY_LEN && clock_parse(midnight, ret_ms) == 0) {
        *ret_ms += is_end ? DAY_MS : 0;
        return 0;
    }

    if (!is_end)
        TRY(moment_refuse_months(text, option, err));

    uint64_t age_ms = 0;
    if (duration_parse(text, &age_ms) != 0 || age_ms == 0)
        return err_set(err, ERR_USAGE,
                       "%s: '%s' is not a time; write it like 2026-12-24, 2026-12-24T19:00:00Z, or as an age such as "
                       "30min, 7d, 1w, 6mo or 1y",
                       option, text);
    *ret_ms = age_ms < now_ms ? now_ms - age_ms : 0;
    return 0;
}
