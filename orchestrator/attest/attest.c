/* attest: the table of attesters. */
#include "orchestrator/attest/attest.h"
#include <string.h>

/* ATTESTERS is ROW(name) for each name in CMakeLists.txt. */
#define ROW(name) extern const struct attester_kind name##_attester;
ATTESTERS
#undef ROW
#define ROW(name) &name##_attester,
const struct attester_kind *const attester_kinds[] = {ATTESTERS NULL};

const struct attester_kind *attester_find(const char *name)
{
    for (size_t i = 0; attester_kinds[i] != NULL; i++)
        if (name != NULL && strcmp(attester_kinds[i]->name, name) == 0)
            return attester_kinds[i];
    return NULL;
}
