/* policy: the verb `policy`: a table of its words. */
#include "orchestrator/admin/admin.h"
#include "orchestrator/admin/evidence/reference.h"
#include "orchestrator/admin/policy/verbs.h"

static const char help[] = "enfilade policy new | lint | test | diff | reference\n"
                           "\n"
                           "  new         ask questions, and write a first policy\n"
                           "  lint        the weakest way through, who could open alone, what a lost node does\n"
                           "  test        judge made-up workloads as the nodes would\n"
                           "  diff        does a new version weaken anything, and whose signatures does it need?\n"
                           "  reference   write the reference values of evidence or of an image as a factor\n";

int verb_policy(int argc, char **argv)
{
    static const struct cli_sub subs[] = {{"new", policy_new},
                                          {"lint", policy_lint},
                                          {"test", policy_test},
                                          {"diff", policy_diff},
                                          {"reference", policy_reference}};
    return cli_dispatch(argc, argv, subs, sizeof(subs) / sizeof(subs[0]), help);
}
