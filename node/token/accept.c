/* accept: names of the rules of usage. */
#include "node/token/accept.h"
#include <stdio.h>
#include <strings.h>

const struct accept_rule accept_rules[ACCEPT_COUNT] = {
#define ACCEPT_ROW(name, loss) {#name, loss},
    ACCEPT_TABLE(ACCEPT_ROW)
#undef ACCEPT_ROW
};

unsigned accept_find(const char *name)
{
    if (strncasecmp(name, "CKA_", 4) == 0)
        name += 4;
    for (unsigned i = 0; i < ACCEPT_COUNT; i++)
        if (strcasecmp(name, accept_rules[i].name) == 0)
            return 1u << i;
    return 0;
}

const char *accept_text(unsigned set, char ret[ACCEPT_TEXT_MAX])
{
    size_t len = 0;
    ret[0] = '\0';
    for (unsigned i = 0; i < ACCEPT_COUNT && len < ACCEPT_TEXT_MAX; i++)
        if ((set & 1u << i) != 0)
            len +=
                (size_t)snprintf(ret + len, ACCEPT_TEXT_MAX - len, "%s%s", len > 0 ? ", " : "", accept_rules[i].name);
    return ret;
}
