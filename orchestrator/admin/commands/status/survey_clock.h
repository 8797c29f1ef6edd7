/* survey_clock: says whose clock is wrong when a node's differs from this machine's. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_CLOCK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_CLOCK_H

#include "orchestrator/admin/survey/survey.h"

#define SURVEY_CLOCK_TEXT_MAX 256u

/* Returns false if nothing shows that the two clocks differ. */
bool survey_clock_describe(const struct survey *s, const struct survey_node *n, char ret_text[SURVEY_CLOCK_TEXT_MAX]);

#endif
