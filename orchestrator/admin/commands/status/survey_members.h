/* survey_members: warns of the revoked keys that are still members of a team. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_MEMBERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_MEMBERS_H

#include "orchestrator/admin/survey/survey.h"

void survey_members_find(struct survey *s);

#endif
