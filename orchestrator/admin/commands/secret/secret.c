/* secret: `enfilade secret`, which runs one of its subcommands. */
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/secret/verbs.h"

static const char help[] =
    "enfilade secret put NAME                    Store a new secret, or the next version of this one.\n"
    "enfilade secret get NAME [--version N]      On a workload: write the secret to stdout.\n"
    "enfilade secret list [PREFIX]               List the secrets.\n"
    "enfilade secret history NAME                List the versions of a secret.\n"
    "enfilade secret rm NAME [--yes]             Remove all versions.\n"
    "enfilade secret withdraw NAME --before N    Withdraw the versions before N.\n"
    "enfilade secret restore NAME                Undo the last removal or withdrawal.\n"
    "enfilade secret rollback NAME VERSION       Make an earlier version current.\n"
    "enfilade secret destroy NAME [--yes]        With the policy role: delete the removed versions now.\n"
    "\n"
    "A NAME such as shop/db has up to 128 of the characters a-z 0-9 . _ - and /. Names are not secret.\n"
    "Except for `get`, the commands need the configuration that `enfilade connect` writes.\n"
    "\n"
    "Exit codes: 0 done, 1 internal, 2 usage or no such secret, 3 denied, 4 unavailable, 5 integrity.\n"
    "`secret put --help` explains that command's codes 6 and 7.\n";

int verb_secret(int argc, char **argv)
{
    static const struct cli_sub subs[] = {{"put", put_command},
                                          {"list", listing_secrets_command},
                                          {"history", listing_history_command},
                                          {"rm", withdraw_all_command},
                                          {"withdraw", withdraw_older_command},
                                          {"restore", restore_command},
                                          {"rollback", restore_rollback_command},
                                          {"destroy", withdraw_destroy_command}};
    return cli_dispatch(argc, argv, subs, sizeof(subs) / sizeof(subs[0]), help);
}
