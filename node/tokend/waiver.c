/* waiver: converts between the names of waivers and their bits. */
#include "node/tokend/waiver.h"
#include <stdio.h>
#include <strings.h>

const struct waiver_info waivers_table[WAIVER_COUNT] = {
#define WAIVER_ROW(name, loss) {#name, loss},
    WAIVER_TABLE(WAIVER_ROW)
#undef WAIVER_ROW
};

unsigned waiver_find(const char *name)
{
    if (strncasecmp(name, "CKA_", 4) == 0)
        name += 4;

    for (unsigned i = 0; i < WAIVER_COUNT; i++)
        if (strcasecmp(name, waivers_table[i].name) == 0)
            return 1u << i;
    return 0;
}

const char *waiver_names(unsigned set, char ret[WAIVER_NAMES_MAX])
{
    size_t len = 0;
    ret[0] = '\0';
    for (unsigned i = 0; i < WAIVER_COUNT && len < WAIVER_NAMES_MAX; i++) {
        const char *separator = len > 0 ? ", " : "";
        if ((set & 1u << i) != 0)
            len += (size_t)snprintf(ret + len, WAIVER_NAMES_MAX - len, "%s%s", separator, waivers_table[i].name);
    }
    return ret;
}
