/* main: `enfilade-bridge`, which selects a command and reports its error. */
#include "common/base/bytes.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "orchestrator/bridge/key_command.h"
#include "orchestrator/bridge/serve.h"
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SERVER_HELP                                                                                                    \
    "  --user USER           Admit this user or uid to the socket, besides the bridge's own. Repeatable.\n"            \
    "  --hold SPAN           Keep a key or secret in memory for this long after its walk (default: 15m).\n"            \
    "  --refresh SPAN        Open one that is in use again at this age, while it still serves (default: never).\n"     \
    "  --retry-after SPAN    Repeat a denial or failure for this long before the next walk (default: 10s).\n"          \
    "  --wait SPAN           Let a caller wait this long for nodes that are unavailable (default: 45s).\n"             \
    "  --reason TEXT         Show this to approvers.\n"                                                                \
    "  --allow-swap          Continue if memory cannot be locked.\n"                                                   \
    "  --config FILE         The client.yaml (default: $ENFILADE_CONFIG, or /etc/enfilade/client.yaml).\n"             \
    "  --json                Print log messages and errors as JSON.\n"

static const char help[] =
    "usage: enfilade-bridge COMMAND [OPTION]...\n"
    "\n"
    "Gives keys and secrets to programs that speak the API of Vault or of Kubernetes KMS. Run it on the same host as\n"
    "the program, because that is the host which the nodes attest.\n"
    "\n"
    "  --help, --version\n"
    "\n"
    "enfilade-bridge vault: serve Vault's transit API and key-value secrets\n"
    "  --socket PATH         Listen on this unix socket.\n"
    "  --listen ADDRESS      Or listen on this loopback address, such as localhost:8200. This needs a token.\n"
    "  --token-file FILE     Callers must send the token that is in this file.\n"
    "  --key [PATH=]NAME     Encrypt and decrypt with this key. Clients call it PATH, or else NAME. Repeatable.\n"
    "  --secret [PATH=]NAME  Let callers read this secret. Repeatable. If PATH is a number or is repeated,\n"
    "                        its version N is the Nth --secret with that PATH.\n" SERVER_HELP "\n"
    "enfilade-bridge kms: serve Kubernetes KMS v2\n"
    "  --socket PATH         Listen on this unix socket.\n"
    "  --key NAME            Encrypt and decrypt with this key.\n" SERVER_HELP "\n"
    "A SPAN is a duration such as 30s or 1h30m, and for a server at most 24h.\n"
    "SIGHUP makes either server drop everything that it keeps in memory.\n"
    "\n"
    "enfilade-bridge key NAME: as the owner, make this key, or rotate it\n"
    "  --policy NAME, --operation NAME, --weakest TEMPLATE, --expires SPAN, --allow-outage, --config FILE, --key KEY\n"
    "                        As for `enfilade secret put`. A rotation keeps the policy, operation and template.\n"
    "                        --expires ends only encryption (default: never). The key can always decrypt.\n"
    "  --earlier keep        Accept that the earlier keys keep their rules, if this one gets others or an earlier "
    "end.\n"
    "  --json                Print the result and errors as JSON.\n"
    "\n"
    "Exit codes: 0 done, or stopped by SIGTERM or SIGINT, 1 internal, 2 usage or configuration, 3 denied,\n"
    "4 unavailable, 5 integrity. After 4, the new key of `key` may still become current.\n";

static bool has_word(int argc, char **argv, const char *word)
{
    for (int i = 1; i < argc; i++)
        if (str_equal(argv[i], word))
            return true;
    return false;
}

static void print_error(const struct err *err, bool json)
{
    CLEANUP(buf_done) struct buf text = {.max = (size_t)4 * ERR_TEXT_MAX};
    buf_printable(&text, bytes_str(err->text));
    const char *printable = buf_cstr(&text);
    json_auto_t *object = json_pack("{s:s,s:s,s:i}", "error", err_name(err->code), "text", printable, "exit_code",
                                    (int)err_exit(err->code));

    if (json)
        (void)json_dumpf(object, stderr, JSON_COMPACT);
    else
        (void)fprintf(stderr, "enfilade-bridge: %s", printable != NULL ? printable : "out of memory");
    (void)fputc('\n', stderr);
}

static int dispatch(int argc, char **argv, struct err *err)
{
    const char *command = argc > 1 ? argv[1] : "";
    TRY(file_hold_standard(err));
    if (str_equal(command, "vault") || str_equal(command, "kms"))
        return serve(str_equal(command, "kms"), argc - 2, argv + 2, err);
    if (str_equal(command, "key"))
        return key_command(argc - 2, argv + 2, err);
    return err_set(err, ERR_USAGE, "the command must be vault, kms or key; see `enfilade-bridge --help`");
}

int main(int argc, char **argv)
{
    struct err err = {0};
    if (has_word(argc, argv, "--help") || has_word(argc, argv, "-h"))
        return fputs(help, stdout) < 0 || fflush(stdout) != 0 ? EXIT_INTERNAL : EXIT_DONE;
    if (argc == 2 && str_equal(argv[1], "--version"))
        return puts("enfilade-bridge " ENFILADE_VERSION) < 0 || fflush(stdout) != 0 ? EXIT_INTERNAL : EXIT_DONE;

    (void)signal(SIGPIPE, SIG_IGN);
    int rc = dispatch(argc, argv, &err);
    if (rc >= 0)
        return rc;
    print_error(&err, has_word(argc, argv, "--json"));
    return (int)err_exit(err.code);
}
