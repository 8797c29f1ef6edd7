/* survey_halts: reports every halt that keeps something from opening. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_HALTS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_HALTS_H

#include "orchestrator/admin/survey/survey.h"

/* It asks the nodes about the halted policies that have no current secret. */
void survey_halts_find(struct survey *s);

#endif
