/* survey_keys: names the nodes whose HSM lacks a token key that it should hold. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_KEYS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_KEYS_H

#include "orchestrator/admin/survey/survey.h"

void survey_keys_find(struct survey *s);
bool survey_keys_are_missing(const struct survey *s, const struct survey_node *n);

#endif
