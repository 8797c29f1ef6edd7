/* policy_devices: evaluates each template with only the factor device_name able to fail. */
#include "orchestrator/admin/analysis/policy_devices.h"
#include "common/factors/device.h"
#include "orchestrator/admin/analysis/lint_inside.h"

static bool lists_names(const struct factor *leaf)
{
    return leaf->type == &device_name_factor && !device_name_is_spiffe(leaf);
}

static bool is_met_by_name(const struct factor *leaf, const void *name)
{
    return !lists_names(leaf) || device_name_holds(leaf->terms, name);
}

static bool is_met_by_guest(const struct factor *leaf, const void *arg)
{
    (void)arg;
    return !lists_names(leaf) && leaf->type != &device_factor;
}

enum device_admission policy_devices_admission(const struct document *policy, const char *name)
{
    enum device_admission found = DEVICE_REFUSED;
    for (size_t i = 0; i < policy->policy.template_count; i++) {
        const struct policy_template *t = &policy->policy.templates[i];
        if (lint_template_is_passable(t, is_met_by_guest, NULL))
            found = DEVICE_IGNORED;
        else if (lint_template_is_passable(t, is_met_by_name, name))
            return DEVICE_ADMITTED;
    }
    return found;
}
