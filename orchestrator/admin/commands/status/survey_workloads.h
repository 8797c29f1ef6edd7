/* survey_workloads: reports the policies that no workload passes, and the workloads that the nodes refuse. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_WORKLOADS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_WORKLOADS_H

#include "orchestrator/admin/survey/survey.h"

void survey_workloads_find(struct survey *s); /* adds findings */

#endif
