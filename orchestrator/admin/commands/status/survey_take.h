/* survey_take: asks a whole network for its state. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_TAKE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_TAKE_H

#include "orchestrator/admin/survey/survey.h"

/* Blocks, and succeeds even if no majority answers. `without` names nodes to treat as lost.
 * Call survey_take_done also after a failure. Errors: ERR_NOMEM, ERR_USAGE for an unknown node, and those of
 * remote_sync if no node lets this user in. */
MUST_CHECK int survey_take(struct remote *r, const struct cli_list *without, struct survey *ret, struct err *err);
void survey_take_done(struct survey *s);

#endif
