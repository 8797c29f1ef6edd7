/* program: starts the command of `run` with the variables, and otherwise as if the caller had started it. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_PROGRAM_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_PROGRAM_H

#include "orchestrator/cli/run/bindings.h"
#include "orchestrator/cli/run/run_user.h"
#include <signal.h>

#define PROGRAM_DESCRIPTORS_MAX 4096
#define PROGRAM_EXIT_SIGNAL 128 /* plus the signal's number, as in a shell */

struct program {
    char **command;
    const struct run_user *user; /* NULL: the caller */
    /* what this process has inherited */
    char **environment;
    sigset_t mask;
    bool is_inherited[PROGRAM_DESCRIPTORS_MAX];
};

/* Call it before this process opens a descriptor or changes its signal mask. The arguments are borrowed. */
void program_init(struct program *p, char **command, const struct run_user *user);
/* Starts the command. `directory` is where the bindings' files are. If ret_pid is NULL, the command replaces this
 * process. A command that cannot be started prints why and exits with 126 or 127. Errors: ERR_NOMEM, ERR_IO. */
MUST_CHECK int program_start(const struct program *p, const struct bindings *bindings, const char *directory,
                             pid_t *ret_pid, struct err *err);
/* After a failed exec: prints errno and returns the exit code that a shell would. */
int program_fail(const char *command);
int program_exit_code(int wait_status);

#endif
