/* survey_findings: says in sentences what is wrong in a surveyed network. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_FINDINGS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_FINDINGS_H

#include "orchestrator/admin/survey/survey.h"

/* Fills the findings and the state from the rest of the survey. */
void survey_findings_take(struct survey *s);

#endif
