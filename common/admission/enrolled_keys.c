/* enrolled_keys: reads the root's rule, and finds the policies that need a certificate all the same. */
#include "common/admission/enrolled_keys.h"
#include "common/factors/leaves.h"

bool enrolled_keys_are_admitted(const struct shelf *s)
{
    const struct document *root = shelf_root(s);
    return root != NULL && root->root.admits_enrolled_keys;
}

bool enrolled_keys_policy_reads_certificate(const struct document *policy)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    for (size_t stage = 0; stage < policy->policy.stage_count; stage++)
        for (size_t i = factors_leaves(&policy->policy.stages[stage].factors, leaves); i-- > 0;)
            if (factors_strength(leaves[i]).needs == NEEDS_CERTIFICATE)
                return true;
    return false;
}
