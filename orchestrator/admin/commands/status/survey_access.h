/* survey_access: reports whether one person could read or destroy the secret of another. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_ACCESS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_ACCESS_H

#include "orchestrator/admin/survey/survey.h"
#include "orchestrator/cli/json.h"

/* Call it after survey_secrets_take. It does not change the survey's state. It asks the nodes for past rosters.
 * Errors: those of access_open, and ERR_NOMEM. */
MUST_CHECK int survey_access_take(struct survey *s, struct err *err);

/* Unless `is_full`, it only names the people who can do that alone. */
void survey_access_write(const struct survey *s, bool is_full, struct buf *out);
void survey_access_write_html(const struct survey *s, struct buf *out);
void survey_access_write_json(const struct survey *s, struct json *j); /* the key "access" */
void survey_access_find(struct survey *s);                             /* adds a finding if one person is enough */

#endif
