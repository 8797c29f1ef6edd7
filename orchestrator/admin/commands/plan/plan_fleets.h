/* plan_fleets: keeps a prefix from having both a fleet and other workloads. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_FLEETS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_FLEETS_H

#include "orchestrator/admin/commands/plan/plan_inside.h"

#define PLAN_FLEETS_RULE "A prefix has either a fleet or enrolled workloads, so give each kind its own prefix"

/* Call it after all edits of the drafts. It checks only those that the plan changes. Errors: ERR_CONFIG. */
MUST_CHECK int plan_fleets_check(const struct planning *p, struct err *err);

#endif
