/* duration: takes one number for each unit, in order. */
#include "common/base/duration.h"
#include "common/base/macros.h"
#include <stdlib.h>
#include <string.h>

#define COUNT_MAX 10000000u

int duration_parse(const char *text, uint64_t *ret_ms)
{
    static const struct {
        char letter;
        uint64_t ms;
    } units[] = {{'d', DAY_MS}, {'h', HOUR_MS}, {'m', MINUTE_MS}, {'s', 1000}};
    const char *rest = strcmp(text, "0") == 0 ? "0s" : text;
    uint64_t total_ms = 0;

    for (size_t i = 0; i < COUNT_OF(units); i++) {
        const size_t len = strspn(rest, "0123456789");
        if (len == 0 || rest[len] != units[i].letter)
            continue;
        const uint64_t count = strtoull(rest, NULL, 10);
        if (count > COUNT_MAX)
            return ERR_FORMAT;
        total_ms += count * units[i].ms;
        rest += len + 1;
    }

    if (text[0] == '\0' || rest[0] != '\0')
        return ERR_FORMAT;
    *ret_ms = total_ms;
    return 0;
}
