/* policy_leaves: flattens the tree of factors of each stage. */
#include "orchestrator/admin/analysis/policy_leaves.h"
#include "common/factors/leaves.h"

size_t policy_leaves(const struct policy *p, const struct factor *ret[POLICY_LEAVES_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < p->stage_count; i++)
        count += factors_leaves(&p->stages[i].factors, ret + count);
    return count;
}

bool policy_leaves_include(const struct policy *p, bool (*matches)(const struct factor *leaf))
{
    const struct factor *leaves[POLICY_LEAVES_MAX];
    const size_t count = policy_leaves(p, leaves);

    for (size_t i = 0; i < count; i++)
        if (matches(leaves[i]))
            return true;
    return false;
}

bool policy_leaves_pass_stage(const struct policy_stage *stage, policy_leaf_test is_met, const void *arg)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    size_t count = factors_leaves(&stage->factors, leaves);
    uint64_t met = 0;
    for (size_t i = 0; i < count; i++)
        met |= (uint64_t)is_met(leaves[i], arg) << i;
    return factors_hold(&stage->factors, met);
}

bool policy_leaves_pass_template(const struct policy_template *t, policy_leaf_test is_met, const void *arg)
{
    for (size_t i = 0; i < t->stage_count; i++)
        if (!policy_leaves_pass_stage(&t->stages[i], is_met, arg))
            return false;
    return true;
}

bool policy_leaves_pass(const struct policy *p, policy_leaf_test is_met, const void *arg)
{
    for (size_t i = 0; i < p->template_count; i++)
        if (policy_leaves_pass_template(&p->templates[i], is_met, arg))
            return true;
    return false;
}
