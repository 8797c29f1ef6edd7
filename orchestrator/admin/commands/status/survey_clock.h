/* survey_clock: says whose clock is wrong, or that this machine cannot tell. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_CLOCK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_CLOCK_H

#include "orchestrator/admin/survey/survey.h"

/* Adds a finding if the node's clock has jumped, or differs from this machine's. */
void survey_clock_find(struct survey *s, const struct survey_node *n);
/* Adds a finding if a document is still dated ahead after a reset of the clock. */
void survey_clock_find_documents(struct survey *s);

#endif
