/* plan_unapplied: names the differences between a network and its file that no next document removes. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_UNAPPLIED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_UNAPPLIED_H

#include "orchestrator/admin/commands/plan/plan_inside.h"

void plan_name_differences(const struct planning *p); /* call it when all next documents are built */

#endif
