/* survey_findings: says in sentences what is wrong in a surveyed network. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_FINDINGS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_FINDINGS_H

#include "orchestrator/admin/survey/survey.h"

/* Fills the findings and the state from the rest of the survey. */
void survey_findings_take(struct survey *s);
const char *survey_findings_state_name(enum survey_state state);   /* "degraded" */
const char *survey_findings_label(const struct survey_finding *f); /* its state's name, or "note" */
struct expiry_item survey_findings_expiry_item(const struct survey_expiry *e);

#endif
