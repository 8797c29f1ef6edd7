/* policy_fleet: reads the `ak_roots` of a policy's factors. */
#include "orchestrator/admin/analysis/policy_fleet.h"
#include "common/admission/guest.h"
#include "common/base/mutant.h"
#include "common/base/word_list.h"
#include "common/evidence/machine_name.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "orchestrator/admin/analysis/policy_leaves.h"

/* Returns NULL unless the factor has that key. */
static const struct value_list *roots_of(const struct factor *f)
{
    const struct reference *want = f->terms;
    const struct evidence_format *format = evidence_of(f);
    for (size_t i = 0; format != NULL && format->rules[i].key != NULL; i++)
        if (str_equal(format->rules[i].key, "ak_roots") && want->terms[i].is_given)
            return want->terms[i].lists;
    return NULL;
}

bool policy_fleet_is_factor(const struct factor *f)
{
    const struct value_list *roots = roots_of(f);
    if (roots == NULL)
        return false;

    for (size_t i = 0; i < roots->count; i++)
        if (machine_name_is_cloud_root(roots->decoded[i]) && !mutant("FLEET_CLOUD_ROOT"))
            return false;
    return word_list_has(roots->texts, roots->count, POLICY_FLEET_MARK);
}

size_t policy_fleet_each_key(const struct factor *f, void (*visit)(void *arg, const char *fingerprint), void *arg)
{
    if (!policy_fleet_is_factor(f))
        return 0;

    const struct value_list *roots = roots_of(f);
    size_t count = 0;
    for (size_t i = 0; i < roots->count; i++) {
        if (str_equal(roots->texts[i], POLICY_FLEET_MARK))
            continue;

        count++;
        if (visit != NULL)
            visit(arg, roots->texts[i]);
    }
    return count;
}

bool policy_fleet_has_key(const struct factor *f, const char *fingerprint)
{
    if (!policy_fleet_is_factor(f) || str_equal(fingerprint, POLICY_FLEET_MARK))
        return false;
    return word_list_has(roots_of(f)->texts, roots_of(f)->count, fingerprint);
}

bool policy_fleet_is_in(const struct policy *p)
{
    return policy_leaves_include(p, policy_fleet_is_factor);
}

static bool needs_enrolment(const struct factor *leaf)
{
    return factors_strength(leaf).needs == NEEDS_ENROLMENT;
}

bool policy_fleet_is_mixed(const struct document *policy)
{
    return policy_fleet_is_in(&policy->policy) &&
           (guest_check_policy(policy, NULL) != 0 || policy_leaves_include(&policy->policy, needs_enrolment));
}
