/* main: the program `enfilade-admin`, which `enfilade` executes for the administration commands. */
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/dispatch.h"
#include <stdlib.h>

#define GROUP(...)
#define ADMIN(name, ...) extern const struct command name;
#define WORKLOAD(...)
#include "orchestrator/cli/command_table.h"
#undef GROUP
#undef WORKLOAD
#undef ADMIN

static const struct command *const commands[] = {
#define GROUP(...) NULL,
#define ADMIN(name, ...) &(name),
#define WORKLOAD(...) NULL,
#include "orchestrator/cli/command_table.h"
};

static int refuse(char **argv)
{
    return cli_usage("this is a workload's command: run `enfilade %s` instead of `enfilade-admin %s`", argv[1],
                     argv[1]);
}

static bool may_ask(void)
{
    for (const char *const *name = dispatch_given_options(); *name != NULL; name++)
        if (str_equal(*name, "yes") || str_equal(*name, "json"))
            return false;
    return true;
}

/* A script's `TMPDIR=$unset` means the default, as it does for mktemp. */
static void drop_empty_tmpdir(void)
{
    const char *directory = getenv("TMPDIR");
    if (directory != NULL && directory[0] == '\0')
        (void)unsetenv("TMPDIR");
}

int main(int argc, char **argv)
{
    static const struct dispatch_program program = {"enfilade-admin", commands, refuse};
    drop_empty_tmpdir();
    hardware_key_allow_retries(may_ask);
    return dispatch_main(&program, argc, argv);
}
