/* attest: the table of attesters. */
#include "orchestrator/attest/attest.h"
#include <string.h>

/* ATTESTERS is ROW(name) for each name in CMakeLists.txt. */
#define ROW(name) extern const struct attester_kind name##_attester;
ATTESTERS
#undef ROW
#define ROW(name) &name##_attester,
static const struct attester_kind *const kinds[] = {ATTESTERS};

const struct attester_kind *attester_find(const char *name)
{
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
        if (name != NULL && strcmp(kinds[i]->name, name) == 0)
            return kinds[i];
    return NULL;
}
