/* survey_teams: reports what a leaver or a former owner may have left behind. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_TEAMS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_TEAMS_H

#include "orchestrator/admin/survey/survey.h"

/* Warns of a former owner's secrets that were not put again, and of the workloads that still open such secrets. It also
 * notes the removed secrets that the nodes will soon delete. It asks the nodes. */
void survey_teams_find(struct survey *s);

#endif
