/* approve: what the commands of `enfilade approve` do. approve_commands.c has their options and help. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_APPROVE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_APPROVE_H

#include "orchestrator/admin/commands/approve/change_watch.h"
#include "orchestrator/admin/commands/approve/standing.h"

struct approve_run {
    const char *config_path, *name;
    bool as_json, watches, reports_changes;
    struct user_key_source key_source;
    struct standing_options options; /* its comment applies to every kind of answer */

    const char *id;
    approval_string comment; /* encoded for signing */
    struct user_key user_key;
    struct client_config *config;
    struct board_client client;
    struct inbox inbox;
    struct change_watch changes;
};

/* Each is the `run` of a command whose arguments are a struct approve_run. */
int approve_list(void *arguments, struct operands operands, struct err *err);
int approve_yes(void *arguments, struct operands operands, struct err *err);
int approve_no(void *arguments, struct operands operands, struct err *err);
int approve_show(void *arguments, struct operands operands, struct err *err);
int approve_standing(void *arguments, struct operands operands, struct err *err);
int approve_withdraw(void *arguments, struct operands operands, struct err *err);
int approve_key(void *arguments, struct operands operands, struct err *err);

#endif
