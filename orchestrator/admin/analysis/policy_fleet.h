/* policy_fleet: says whether a policy has a fleet (common/factors/fleet.h). */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_FLEET_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_FLEET_H

#include "common/documents/document.h"

bool policy_fleet_is_in(const struct policy *p);
/* Does it have a fleet, and also a factor that only an enrolled workload can meet? */
bool policy_fleet_is_mixed(const struct document *policy);

#endif
