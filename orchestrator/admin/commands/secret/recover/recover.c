/* recover: `enfilade recover`, which runs one of its subcommands. */
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/secret/recover/verbs.h"

static const char help[] =
    "enfilade recover key NAME --key KEY [--new]          Create or test a recovery key, and print its policy line.\n"
    "enfilade recover export DIR                          Copy the envelopes and large values from the nodes.\n"
    "enfilade recover request SOURCE... --out DIR ...     Ask the holders to recover secrets.\n"
    "enfilade recover show REQUEST                        Describe a request.\n"
    "enfilade recover contribute REQUEST --key KEY ...    As a holder: answer a request.\n"
    "enfilade recover open DIR CONTRIBUTION...            Combine the answers, and write the secrets.\n"
    "\n"
    "If a policy names recovery keys, `need` of their holders can open its secrets without any node. That bypasses\n"
    "all stages, and leaves no entry in the logs. Only `export` uses the network.\n"
    "\n"
    "Exit codes: 0 done, 1 internal, 2 usage, 3 denied, 4 too few contributions or nodes, 5 integrity.\n";

int verb_recover(int argc, char **argv)
{
    static const struct cli_sub subs[] = {
        {"key", recover_key},   {"export", recover_export},         {"request", recover_request},
        {"show", recover_show}, {"contribute", recover_contribute}, {"open", recover_open}};
    return cli_dispatch(argc, argv, subs, sizeof(subs) / sizeof(subs[0]), help);
}
