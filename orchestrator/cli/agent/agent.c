/* agent: the verb `agent` and its subverbs. */
#include "orchestrator/cli/agent/verbs.h"
#include "orchestrator/cli/cli.h"
#include <string.h>

int verb_agent(int argc, char **argv)
{
    if (argc > 0 && strcmp(argv[0], "get") == 0)
        return agent_get(argc - 1, argv + 1);
    if (argc > 0 && strcmp(argv[0], "files") == 0)
        return agent_files(argc - 1, argv + 1);
    return agent_serve(argc, argv);
}
