/* fleet: reads the `ak_roots` of a factor. */
#include "common/factors/fleet.h"
#include "common/factors/evidence.h"

bool fleet_is_factor(const struct factor *f)
{
    return evidence_of(f) != NULL && fleet_roots_are_marked(f->terms);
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
