/* lint_passable: tests whether a stage or template can be passed with exactly the factors that a predicate accepts. */
#include "common/factors/leaves.h"
#include "orchestrator/admin/analysis/lint_inside.h"

bool lint_stage_is_passable(const struct policy_stage *stage, lint_leaf_test is_met, const void *arg)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    size_t count = factors_leaves(&stage->factors, leaves);
    uint64_t met = 0;
    for (size_t i = 0; i < count; i++)
        met |= (uint64_t)is_met(leaves[i], arg) << i;
    return factors_hold(&stage->factors, met);
}

bool lint_template_is_passable(const struct policy_template *t, lint_leaf_test is_met, const void *arg)
{
    for (size_t i = 0; i < t->stage_count; i++)
        if (!lint_stage_is_passable(&t->stages[i], is_met, arg))
            return false;
    return true;
}
