/* plan_removals: refuses removals that the network file does not list. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_REMOVALS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_REMOVALS_H

#include "orchestrator/admin/commands/plan/plan_inside.h"

/* Call it when all next documents are built. ERR_CONFIG if the plan removes something that the file's `removed` lacks,
 * or keeps something that it lists. A dry run only names the items that `removed` lacks. */
MUST_CHECK int plan_check_removals(const struct planning *p, struct err *err);

#endif
