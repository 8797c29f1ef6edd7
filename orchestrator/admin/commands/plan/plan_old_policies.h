/* plan_old_policies: chooses the old policies that follow when a workload gets access under a prefix's own policy. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_OLD_POLICIES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_OLD_POLICIES_H

#include "orchestrator/admin/commands/plan/plan_inside.h"

/* `prefixes` is {PREFIX: true}, and an owner of each signs the change. Returns {OLD POLICY: THE PREFIX'S OWN POLICY}
 * for those that are in force and not halted, need no further signer, and serve no other prefix. The caller checks
 * with policy_demands_includes that the edited policy asks no less of the workload. */
struct json_t *plan_old_policies_find(const struct planning *p, struct json_t *prefixes);

#endif
