/* program: starts the command of `run` with the variables, and otherwise as if the caller had started it. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_PROGRAM_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_PROGRAM_H

#include "orchestrator/cli/run/bindings.h"
#include "orchestrator/cli/run/job.h"
#include "orchestrator/cli/run/run_user.h"

#define PROGRAM_DESCRIPTORS_MAX 4096

struct program {
    char **command;
    const struct run_user *user; /* NULL: the caller */
    bool exec;                   /* the command replaces this process */
    /* what this process has inherited */
    char **environment;
    bool is_inherited[PROGRAM_DESCRIPTORS_MAX];
};

/* Call it before this process opens a descriptor. The arguments are borrowed. */
void program_init(struct program *p, char **command, const struct run_user *user, bool exec);
/* Starts the command in the job. `directory` is where the bindings' files are. A command that cannot be started prints
 * why and exits with 126 or 127. Errors: ERR_NOMEM, ERR_IO. */
MUST_CHECK int program_start(const struct program *p, const struct bindings *bindings, const char *directory,
                             struct job *job, struct err *err);
/* After a failed exec: prints errno and returns the exit code that a shell would. */
int program_fail(const char *command);

#endif
