/* invite: `enfilade invite` prints the network's current invitation. */
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/cli/json.h"

static const char help[] =
    "enfilade invite: print the invitation with which people, nodes and workloads join this network\n"
    "\n"
    "  --config FILE   default: your own configuration, or else this host's\n"
    "  --offline       " LOADER_OFFLINE_HELP "\n"
    "  --json          print an object with the invitation, the network and the root's hash\n"
    "\n"
    "An invitation holds the addresses of some nodes and the hash of the newest root. It is not secret and grants no\n"
    "rights. Send it in a way that nobody can alter, because its receiver trusts the root that it names.\n";

static int print_invitation(const struct invitation *invitation, bool json)
{
    char text[INVITATION_TEXT_MAX];
    struct buf out;
    struct json j;
    buf_init(&out, (size_t)4 * INVITATION_TEXT_MAX);
    (void)invitation_print(invitation, text);
    if (json) {
        json_start(&j, &out);
        json_open(&j, NULL, '{');
        json_text(&j, "invitation", text);
        json_text(&j, "network", invitation->network);
        json_hex(&j, "root_hash", BYTES_OF(invitation->root_hash));
        json_close(&j, '}');
    } else {
        buf_str(&out, text);
    }
    buf_str(&out, "\n");
    return cli_print(&out);
}

int verb_invite(int argc, char **argv)
{
    struct loader_source source = {.accepts_minority = true, .skips_bad_envelopes = true};
    struct cli_list words = {.count = 0};
    bool json = false;
    const struct cli_option options[] = {{"config", .value = &source.config},
                                         {LOADER_OFFLINE_OPTION, .flag = &source.is_offline},
                                         {"json", .flag = &json}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (words.count != 0)
        return cli_usage("invite takes no arguments");
    struct err err = {0};
    struct loader documents;
    struct invitation invitation;
    source.config = cli_config(source.config);
    if (loader_open(&source, &documents, &err) != 0)
        return cli_fail(&err, json);
    int rc = invitation_from_shelf(documents.shelf, &invitation, &err);
    loader_close(&documents);
    return rc == 0 ? print_invitation(&invitation, json) : cli_fail(&err, json);
}
