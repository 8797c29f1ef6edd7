/* survey_json: writes a survey as JSON. deploy/manual/reference/metrics.md lists the keys. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_JSON_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_JSON_H

#include "orchestrator/admin/survey/survey.h"

void survey_json_write(const struct survey *s, struct buf *out);         /* one object */
void survey_json_write_secrets(const struct survey *s, struct buf *out); /* only its array `secrets` */

#endif
