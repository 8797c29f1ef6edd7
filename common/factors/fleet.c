/* fleet: reads the `ak_roots` of a factor. */
#include "common/factors/fleet.h"
#include "common/base/mutant.h"
#include "common/base/word_list.h"
#include "common/evidence/machine_name.h"
#include "common/factors/evidence.h"

bool fleet_lists_root(const struct reference *want, const char *fingerprint)
{
    const struct value_list *roots = reference_values(want, "ak_roots");
    return roots != NULL && word_list_has(roots->texts, roots->count, fingerprint);
}

bool fleet_is_reference(const struct reference *want)
{
    if (!fleet_lists_root(want, FLEET_MARK))
        return false;

    const struct value_list *roots = reference_values(want, "ak_roots");
    for (size_t i = 0; i < roots->count; i++)
        if (machine_name_is_cloud_root(roots->decoded[i]) && !mutant("FLEET_CLOUD_ROOT"))
            return false;
    return true;
}

bool fleet_is_factor(const struct factor *f)
{
    return evidence_of(f) != NULL && fleet_is_reference(f->terms);
}

const char *fleet_key(const struct factor *f, size_t index)
{
    if (!fleet_is_factor(f))
        return NULL;

    const struct value_list *roots = reference_values(f->terms, "ak_roots");
    for (size_t i = 0, seen_count = 0; i < roots->count; i++)
        if (!str_equal(roots->texts[i], FLEET_MARK) && seen_count++ == index)
            return roots->texts[i];
    return NULL;
}
