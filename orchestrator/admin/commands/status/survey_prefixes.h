/* survey_prefixes: notes the policies whose workloads open the secrets of several prefixes. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_PREFIXES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_PREFIXES_H

#include "orchestrator/admin/survey/survey.h"

/* Call it after survey_access_take. It asks the nodes only about keys whose policies could serve several prefixes. */
void survey_prefixes_find(struct survey *s);

#endif
