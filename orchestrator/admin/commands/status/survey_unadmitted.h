/* survey_unadmitted: notes the secrets to which no workload is admitted. That is no fault, as an owner may put first.
 */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_UNADMITTED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_UNADMITTED_H

#include "orchestrator/admin/survey/survey.h"

void survey_unadmitted_find(struct survey *s); /* adds one note for each policy, and sets unadmitted_count */

#endif
