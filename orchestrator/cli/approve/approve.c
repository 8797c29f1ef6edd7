/* approve: the verb `approve`. */
#include "orchestrator/cli/cli.h"

int verb_approve(int argc, char **argv)
{
    return cli_dispatch(argc, argv, NULL, 0, "enfilade approve\n");
}
