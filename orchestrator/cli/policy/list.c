/* list: the verb `list`. */
#include "orchestrator/cli/cli.h"

int verb_list(int argc, char **argv)
{
    return cli_dispatch(argc, argv, NULL, 0, "enfilade list\n");
}
