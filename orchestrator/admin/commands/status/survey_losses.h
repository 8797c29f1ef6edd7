/* survey_losses: reports how secrets are lost, or could be, while every node is in order. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_LOSSES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_LOSSES_H

#include "orchestrator/admin/survey/survey.h"

/* Warns of a root role without a spare key, and of the secrets that former operators could open. It also lists and
 * counts the secrets that a status has withdrawn, for which it may ask the nodes. Call it after survey_access_take. */
void survey_losses_find(struct survey *s);

#endif
