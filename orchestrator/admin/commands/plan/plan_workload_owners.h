/* plan_workload_owners: compares the key `for` of each workload with the policies of its owners. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_WORKLOAD_OWNERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_WORKLOAD_OWNERS_H

#include "orchestrator/admin/commands/plan/plan_inside.h"

/* Call it when the drafts are read and the first policies are added. It edits no policy, because only its authors know
 * which measurements a workload should have. It names each difference with the lines to edit. A difference that
 * contradicts a `for` stops the plan. For a workload without `for`, it is only a warning. */
void plan_workload_owners(struct planning *p);

#endif
