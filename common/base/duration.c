/* duration: takes one number for each unit, in order. */
#include "common/base/duration.h"
#include "common/base/macros.h"
#include <stdlib.h>
#include <string.h>

#define COUNT_MAX 10000000u

/* Returns the length of the unit if the text begins with it, and no further letter follows. */
static size_t match_unit(const char *text, const char *unit)
{
    const size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz");
    return unit != NULL && len == strlen(unit) && strncmp(text, unit, len) == 0 ? len : 0;
}

int duration_parse(const char *text, uint64_t *ret_ms)
{
    static const struct {
        const char *name, *other_name;
        uint64_t ms;
    } units[] = {{"y", NULL, 365 * DAY_MS}, {"mo", NULL, 30 * DAY_MS}, {"w", NULL, WEEK_MS}, {"d", NULL, DAY_MS},
                 {"h", NULL, HOUR_MS},      {"m", "min", MINUTE_MS},   {"s", NULL, 1000}};
    const char *rest = strcmp(text, "0") == 0 ? "0s" : text;
    uint64_t total_ms = 0;

    for (size_t i = 0; i < COUNT_OF(units); i++) {
        const size_t len = strspn(rest, "0123456789");
        const size_t unit_len = match_unit(rest + len, units[i].name) + match_unit(rest + len, units[i].other_name);
        if (len == 0 || unit_len == 0)
            continue;
        const uint64_t count = strtoull(rest, NULL, 10);
        if (count > COUNT_MAX || count * units[i].ms > COUNT_MAX * DAY_MS)
            return ERR_FORMAT;
        total_ms += count * units[i].ms;
        rest += len + unit_len;
    }

    if (text[0] == '\0' || rest[0] != '\0')
        return ERR_FORMAT;
    *ret_ms = total_ms;
    return 0;
}
