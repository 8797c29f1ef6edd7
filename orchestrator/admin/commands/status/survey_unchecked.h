/* survey_unchecked: names the workloads that pass a policy without evidence, although it asks others for some. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_UNCHECKED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_UNCHECKED_H

#include "orchestrator/admin/survey/survey.h"

void survey_unchecked_find(struct survey *s);

#endif
