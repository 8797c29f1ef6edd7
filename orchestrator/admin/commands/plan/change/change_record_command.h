/* change_record_command: `change list`, `show`, `sign` and `cancel` for the records of secrets (change_record.h). */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_CHANGE_CHANGE_RECORD_COMMAND_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_CHANGE_CHANGE_RECORD_COMMAND_H

#include "orchestrator/admin/commands/plan/change/change_session.h"
#include "orchestrator/cli/diagnostics.h"

enum change_record_verb { CHANGE_RECORD_SHOW, CHANGE_RECORD_SIGN, CHANGE_RECORD_SIGN_CONFIRMED, CHANGE_RECORD_CANCEL };

/* Appends the waiting records, or all, as lines or as the array "secrets". A failure is only a warning. */
void change_record_command_list(const struct change_session *s, bool lists_all, struct diagnostics_output *o);
/* `rc` is the result of looking for a change with this id, which may be NULL. If rc is ERR_NOT_FOUND and a record has
 * the id, this carries out the verb and prints the result. Otherwise it returns rc. */
MUST_CHECK int change_record_command_run(int rc, struct change_session *s, const char *id, enum change_record_verb verb,
                                         struct err *err);

#endif
