/* plan_drop: drafts the change that drops revoked workloads (change_drop.h). */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_DROP_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_DROP_H

#include "orchestrator/admin/change/change_draft.h"
#include "orchestrator/cli/cli.h"

/* The name "*" selects as many as one change can drop. ERR_NOT_FOUND if a name is not that of a revoked workload. */
MUST_CHECK int plan_drop(const struct cli_list *names, struct change_draft *d, struct err *err);

#endif
