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

bool policy_leaves_pass_stage(const struct policy_stage *stage, requester_filter is_met, const void *arg)
{
    const struct admission_question q = {.assumes_conditions = true, .filter = is_met, .filter_arg = arg};
    return admission_of_stage(&q, stage, REQUESTER_ANYBODY, NULL) != ADMITTED_NO;
}

bool policy_leaves_pass(const struct policy *p, const struct policy_template *t, requester_filter is_met,
                        const void *arg)
{
    const struct admission_question q = {
        .policy = p, .template = t, .assumes_conditions = true, .filter = is_met, .filter_arg = arg};
    return admission_of(&q, REQUESTER_ANYBODY, NULL) != ADMITTED_NO;
}
