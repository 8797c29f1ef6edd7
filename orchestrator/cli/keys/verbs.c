/* verbs: `sign` and `decrypt`. */
#include "orchestrator/cli/cli.h"

int verb_sign(int argc, char **argv)
{
    return cli_dispatch(argc, argv, NULL, 0, "enfilade sign\n");
}

int verb_decrypt(int argc, char **argv)
{
    return cli_dispatch(argc, argv, NULL, 0, "enfilade decrypt\n");
}
