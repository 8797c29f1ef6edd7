/* survey_dates: lists the dates that an earlier release gave by default, and that nobody has removed yet. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_DATES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_DATES_H

#include "orchestrator/admin/survey/survey.h"

void survey_dates_find(struct survey *s);

#endif
