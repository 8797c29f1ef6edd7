/* survey_copies: finds the logs and names that too few nodes hold, although more could fetch them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_COPIES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_COPIES_H

#include "orchestrator/admin/survey/survey.h"

void survey_copies_find(struct survey *s);

#endif
