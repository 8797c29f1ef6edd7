/* fleet_roots: reads the key `ak_roots`. */
#include "common/evidence/fleet_roots.h"
#include "common/base/mutant.h"
#include "common/base/word_list.h"
#include "common/evidence/machine_name.h"

bool fleet_roots_include(const struct reference *want, const char *fingerprint)
{
    const struct value_list *roots = reference_values(want, "ak_roots");
    return roots != NULL && word_list_has(roots->texts, roots->count, fingerprint);
}

bool fleet_roots_are_marked(const struct reference *want)
{
    if (!fleet_roots_include(want, FLEET_MARK))
        return false;

    const struct value_list *roots = reference_values(want, "ak_roots");
    for (size_t i = 0; i < roots->count; i++)
        if (machine_name_is_cloud_root(roots->decoded[i]) && !mutant("FLEET_CLOUD_ROOT"))
            return false;
    return true;
}
