/* policy_fleet: searches a policy's factors. */
#include "orchestrator/admin/analysis/policy_fleet.h"
#include "common/admission/guest.h"
#include "common/factors/fleet.h"
#include "common/factors/leaves.h"
#include "orchestrator/admin/analysis/policy_leaves.h"

bool policy_fleet_is_in(const struct policy *p)
{
    return policy_leaves_include(p, fleet_is_factor);
}

static bool needs_enrolment(const struct factor *leaf)
{
    return factors_strength(leaf).needs == NEEDS_ENROLMENT;
}

bool policy_fleet_is_mixed(const struct document *policy)
{
    return policy_fleet_is_in(&policy->policy) &&
           (guest_check_policy(&policy->policy, NULL) != 0 || policy_leaves_include(&policy->policy, needs_enrolment));
}
