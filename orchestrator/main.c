/* main: the program `enfilade`, which runs a workload's commands and executes `enfilade-admin` for the others. */
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/dispatch.h"
#include "orchestrator/cli/own_program.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

#define GROUP(...)
#define WORKLOAD(name, ...) extern const struct command name __attribute__((weak)); /* TRANSITION: weak */
#define ADMIN(...)
#include "orchestrator/cli/command_table.h"
#undef GROUP
#undef WORKLOAD
#undef ADMIN

static const struct command *const commands[] = {
#define GROUP(...) NULL,
#define WORKLOAD(name, ...) &(name),
#define ADMIN(...) NULL,
#include "orchestrator/cli/command_table.h"
};

static int run_admin(char **argv)
{
    static char name[] = "enfilade-admin";
    char path[CLI_PROGRAM_MAX];
    const char *program = cli_program(name, path);
    struct err err = {0};
    argv[0] = name;
    execvp(program, argv);
    if (errno == ENOENT)
        (void)err_set(&err, ERR_CONFIG,
                      "this command needs the program enfilade-admin, which is not installed. Install the package "
                      "`enfilade`, or run the command on a machine that has it");
    else
        (void)err_set(&err, ERR_CONFIG, "cannot run %s: %s", program, strerror(errno));
    bool wants_json = false;
    for (char **argument = argv + 1; *argument != NULL; argument++)
        wants_json = wants_json || strcmp(*argument, "--json") == 0;
    return cli_fail(&err, wants_json);
}

int main(int argc, char **argv)
{
    static const struct dispatch_program program = {"enfilade", commands, run_admin};
    return dispatch_main(&program, argc, argv);
}
