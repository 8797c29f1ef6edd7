/* survey_backups: finds the reasons for which a surveyed network could not be restored. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_BACKUPS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_BACKUPS_H

#include "orchestrator/admin/survey/survey.h"

/* Returns the time of the newest backup that a node reports, or 0. */
uint64_t survey_backups_newest(const struct survey *s, const char **ret_node);
void survey_backups_find(struct survey *s); /* adds its findings */

#endif
