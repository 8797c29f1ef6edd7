/* survey_expiries: adds a finding for each thing that expires soon or has expired. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_EXPIRIES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_EXPIRIES_H

#include "orchestrator/admin/survey/survey.h"

void survey_expiries_find(struct survey *s);

#endif
