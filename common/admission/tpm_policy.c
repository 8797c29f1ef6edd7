/* tpm_policy: assumes that every factor is met unless it needs the TPM, or names other workloads. */
#include "common/admission/tpm_policy.h"
#include "common/base/mutant.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"

static bool needs_enrolled_tpm(const struct factor *tree)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    const size_t count = factors_leaves(tree, leaves);

    uint64_t met_without = 0;
    for (size_t i = 0; i < count; i++)
        if (evidence_of(leaves[i]) == NULL || evidence_allows_guests(leaves[i]))
            met_without |= UINT64_C(1) << i;
    return !factors_hold(tree, met_without);
}

bool tpm_policy_is_checked(const struct policy *p)
{
    for (size_t i = 0; i < p->stage_count; i++)
        if (!needs_enrolled_tpm(&p->stages[i].factors))
            return false;
    return true;
}

static bool may_pass(const struct policy_template *t, const char *workload)
{
    for (size_t i = 0; i < t->stage_count; i++)
        if (!factors_may_hold(&t->stages[i].factors, workload))
            return false;
    return true;
}

bool tpm_policy_may_admit(const struct policy *p, const char *workload)
{
    for (size_t i = 0; i < p->template_count; i++)
        if (may_pass(&p->templates[i], workload))
            return true;
    return mutant("TPM_LIST_NAMES");
}
