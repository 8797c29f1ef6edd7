/* pipe_form: `enfilade run NAME`, which gives the command one secret through a pipe. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_PIPE_FORM_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_PIPE_FORM_H

#include "orchestrator/cli/walk_call.h"

#define PIPE_FORM_FD 3 /* the default */

struct pipe_form {
    const char *reference; /* NAME or NAME#FIELD, or the prefix of an export */
    char **command;
    int fd; /* on which the command finds the pipe */
    bool exec;
    uint64_t stop_ms;
    bool is_export;
};

/* Prints all errors. Returns the command's exit code, or that of the reason why it was not started. */
int pipe_form_run(const struct pipe_form *form, struct walk_call *call);

#endif
