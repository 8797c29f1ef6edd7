/* agent: the verb `agent`. */
#include "orchestrator/cli/cli.h"

int verb_agent(int argc, char **argv)
{
    return cli_dispatch(argc, argv, NULL, 0, "enfilade agent\n");
}
