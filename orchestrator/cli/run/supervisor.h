/* supervisor: runs a command with secrets in variables and files, and stays until it ends.
 *
 *   opening ──all secrets are open──► running ──the command ends──► ended
 *                                      │   ▲
 *           a new value, with restart  ▼   │  the command has ended
 *                                    restarting */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_SUPERVISOR_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_SUPERVISOR_H

#include "orchestrator/cli/walk_call.h"

struct supervisor_options { /* as they were typed; NULL if absent */
    struct cli_list env, file, template;
    const char *on_change, *check_every, *user, *file_owner, *directory;
    bool exec;
};

/* Prints all errors. Returns the command's exit code, or that of the reason why it was not started. */
int supervisor_run(const struct supervisor_options *o, const struct walk_call *call, char **command);

#endif
