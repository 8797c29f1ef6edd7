/* supervisor: opens the secrets, gives them to a command in variables and files, and applies new versions. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_SUPERVISOR_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_SUPERVISOR_H

#include "orchestrator/cli/run/binding_options.h"

struct supervisor_options { /* as they were typed; NULL if absent */
    struct binding_options bindings;
    const char *on_change, *check_every, *user, *file_owner, *directory, *write_to;
    bool exec, follows, is_group_readable;
    uint64_t stop_ms;
};

/* `command` is NULL with --write-to. Prints all errors. Returns the command's exit code, or that of the reason why it
 * was not started. */
int supervisor_run(const struct supervisor_options *o, const struct walk_call *call, char **command);

#endif
