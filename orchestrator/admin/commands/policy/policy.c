/* policy: `enfilade policy` and its table of subverbs. */
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/policy/evidence/reference.h"
#include "orchestrator/admin/commands/policy/verbs.h"

static const char help[] =
    "enfilade policy new | lint | test | diff | reference | object\n"
    "\n"
    "  new         Ask questions and write a first policy.\n"
    "  lint        Explain what a policy allows, and warn about weaknesses and single points of failure.\n"
    "  test        Evaluate example workloads as the nodes would.\n"
    "  diff        Check whether a new version is weaker, and whose signatures it needs.\n"
    "  reference   Print the reference values of some evidence or of an image as a factor.\n"
    "  object      As an owner, stop all repairs of your secrets under a policy.\n";

int verb_policy(int argc, char **argv)
{
    static const struct cli_sub subs[] = {
        {"new", policy_new},   {"lint", policy_lint},           {"test", policy_test},
        {"diff", policy_diff}, {"reference", policy_reference}, {"object", policy_object}};
    return cli_dispatch(argc, argv, subs, sizeof(subs) / sizeof(subs[0]), help);
}
