/* build: `enfilade build`, which dispatches to its subcommands. */
#include "orchestrator/admin/commands/policy/builds/build.h"
#include "orchestrator/admin/base/admin.h"

static const char help[] =
    "enfilade build sign NAME VERSION    Sign the measurements of a new build, and publish them to the nodes.\n"
    "enfilade build list [NAME]          List the builds that the nodes know.\n"
    "\n"
    "A policy with `builds` admits the builds that its signers have signed, so a new image needs no new policy.\n"
    "To revoke one, run `enfilade document status --revoke-build NAME@VERSION`. Each command has its own --help.\n";

int verb_build(int argc, char **argv)
{
    static const struct cli_sub subs[] = {{"sign", build_sign}, {"list", build_list}};
    return cli_dispatch(argc, argv, subs, sizeof(subs) / sizeof(subs[0]), help);
}
