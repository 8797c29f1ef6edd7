/* plan_fleets: compares each changed draft with its version in force, and with the other policies of its prefix. */
#include "orchestrator/admin/commands/plan/plan_fleets.h"
#include "common/base/mutant.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_fleet.h"
#include "orchestrator/admin/analysis/policy_prefix.h"

/* Without `ak_roots`, the same factor accepts the TPM of every enrolled workload. */
static int check_removal(const struct planning *p, const struct document *next, struct err *err)
{
    const struct document *current = shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(next->name));
    if (current == NULL || !policy_fleet_is_in(&current->policy) || mutant("FLEET_LAST_KEY"))
        return 0;

    if (policy_devices_admission(next, "") != DEVICE_ADMITTED)
        return 0;
    return err_set(err, ERR_CONFIG,
                   "policy %s would admit every enrolled workload in place of its fleet. To close it, run `enfilade "
                   "policy new --fleet none --owners PREFIX`",
                   next->name);
}

static bool excludes(const struct document *fleet, const struct document *other)
{
    return policy_fleet_is_in(&fleet->policy) && !policy_fleet_is_in(&other->policy) &&
           !policy_devices_admits_nobody(other);
}

static int check_prefix(const struct planning *p, const struct document *next, struct err *err)
{
    const struct policy_prefix claim = policy_prefix_of(next);
    for (size_t i = 0; claim.is_claimed && !claim.is_further && i < p->policy_count; i++) {
        const struct document *other = p->policies[i].document;
        if (!excludes(next, other) && !excludes(other, next))
            continue;

        const struct policy_prefix other_claim = policy_prefix_of(other);
        if (other_claim.is_claimed && !other_claim.is_further && str_equal(other_claim.text, claim.text))
            return err_set(err, ERR_CONFIG,
                           "the policies %s and %s serve the names %s*, and only one admits a fleet. " PLAN_FLEETS_RULE,
                           next->name, other->name, claim.text);
    }
    return 0;
}

/* Nodes refuse all guests under a policy with a factor about enrolment, so the whole fleet would be locked out. */
static int check_mix(const struct planning *p, const struct document *next, struct err *err)
{
    if (mutant("FLEET_MIXED"))
        return 0;

    if (policy_fleet_is_mixed(next))
        return err_set(err, ERR_CONFIG,
                       "policy %s has a fleet, and a factor that no machine of a fleet can meet. " PLAN_FLEETS_RULE,
                       next->name);
    return check_prefix(p, next, err);
}

int plan_fleets_check(const struct planning *p, struct err *err)
{
    for (const struct planned_policy *draft = p->policies; draft < p->policies + p->policy_count; draft++) {
        if (!plan_policy_differs(p, draft))
            continue;

        TRY(check_removal(p, draft->document, err));
        TRY(check_mix(p, draft->document, err));
    }
    return 0;
}
