/* plan_successors: chooses the roster's lines `# successor` from the network file. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_SUCCESSORS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_SUCCESSORS_H

#include "orchestrator/admin/commands/plan/plan_inside.h"

/* `wanted` has the entries of the file's nodes. This fills in its lines, in this order:
 *
 *   1. those of the current roster, except where the replaced node stays and the file does not repeat the line
 *   2. those of the file's `succeeds`
 *   3. those that pair the nodes that leave with the added ones, unless `succeeds` names either
 *
 * ERR_CONFIG, ERR_NOMEM. */
MUST_CHECK int plan_successors(struct planning *p, struct roster *wanted, struct err *err);

#endif
