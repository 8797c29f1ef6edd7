/* approve_run: the options and the state of one run of `enfilade approve`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_APPROVE_RUN_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_APPROVE_RUN_H

#include "orchestrator/admin/commands/approve/change_watch.h"
#include "orchestrator/admin/commands/approve/standing.h"

struct approve_run {
    const char *config_path, *name;
    bool as_json, watches, reports_changes, reports_endings;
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

/* Reads the newest Boards into the inbox. Returns the errors of board_client_update and inbox_fill. */
MUST_CHECK int approve_run_refresh(struct approve_run *d, bool respects_backoff, struct err *err);
void approve_run_write_warnings(const struct approve_run *d, struct buf *out); /* why the inbox may be incomplete */

#endif
