/* approve: what the commands of `enfilade approve` do. approve_commands.c has their options and help. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_APPROVE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_APPROVE_H

#include "orchestrator/admin/commands/approve/approve_run.h"

/* Each is the `run` of a command whose arguments are a struct approve_run. */
int approve_list(void *arguments, struct operands operands, struct err *err);
int approve_yes(void *arguments, struct operands operands, struct err *err);
int approve_no(void *arguments, struct operands operands, struct err *err);
int approve_show(void *arguments, struct operands operands, struct err *err);
int approve_standing(void *arguments, struct operands operands, struct err *err);
int approve_withdraw(void *arguments, struct operands operands, struct err *err);
int approve_key(void *arguments, struct operands operands, struct err *err);

#endif
