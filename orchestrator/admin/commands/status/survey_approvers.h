/* survey_approvers: warns of policies that still trust the key of somebody who was removed or replaced. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_APPROVERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_APPROVERS_H

#include "orchestrator/admin/survey/survey.h"

void survey_approvers_find(struct survey *s);

#endif
