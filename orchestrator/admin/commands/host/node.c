/* node: parses the command line of `enfilade node` and runs its subcommands. */
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/host/verbs.h"
#include "orchestrator/admin/guard/guard_report.h"
#include <assert.h>
#include <string.h>

static const char help[] =
    "enfilade node COMMAND: add, maintain and remove a node or configuration server\n"
    "\n"
    "On the node's host, as root:\n"
    "  join NAME     generate its keys, configuration and entry for the roster\n"
    "  attest FILE…  add the proof that its keys were generated in its HSM\n"
    "  post-quantum  add a key for post-quantum sealing\n"
    "  start         import the newest documents and start it\n"
    "  stop          stop it until the next start\n"
    "  wait          wait until it is admitted, and start it\n"
    "  rotate KEY    replace its pin, its mirror or identity key, or its kem, seal and peer keys\n"
    "  retire-keys   stop using the keys that `rotate keys` has replaced\n"
    "  destroy-keys  destroy those keys permanently\n"
    "  consent       allow its token to pass shares to the successor of a node\n"
    "  backup DIR    save its keys, its configuration and the network's data while it runs\n"
    "  import DIR    give it the secrets from backups\n"
    "  move DIR      stop it permanently on this host, and save it with its log\n"
    "  restore DIR   restore a backup or move on an empty host\n"
    "Where the roster is signed:\n"
    "  admit ENTRY   sign the next roster and status with this entry\n"
    "  remove NAME   sign the next roster and status without this node\n"
    "\n"
    "Each command has its own --help, prints the next step, and is safe to run again after an interruption.\n";

/* clang-format off */
#define JSON "  --json             print the result as JSON\n"
#define HOST "  --dir DIR          use a plain directory in place of /etc/enfilade, its users and its systemd units\n" JSON
#define DOCUMENTS \
    "  --documents DIR    a copy of the network's documents; those that verify are imported\n" \
    "  --wait SPAN        wait up to SPAN (such as 1h) for a roster that admits the node\n" \
    "  --allow-outage     import a new root or roster even if it closes secrets or breaks a quorum\n"
#define IMPORT "  --documents DIR    a copy of the network's documents; those that verify are imported\n"
#define ENTRY "  --out FILE         where to write the entry; default NAME.entry\n"
#define ADDRESSES \
    "  --address ADDRESS  the HOST:PORT that workloads connect to\n" \
    "  --gossip ADDRESS   the address that other nodes connect to; default: port 7700 of that host\n" \
    "  --listen ADDRESS   a numeric address to listen on; needed if --address is a host name or behind NAT\n" \
    "  --region NAME      the node's region, which policies can require\n" \
    "  --operator NAME    the node's operator, which policies can require; it also affects the choice of mirrors\n"
#define DOWN "  --down NAME        do not contact this node, which you know is down (repeatable)\n"
#define SIGNER \
    "  --config FILE      the client.yaml whose documents directory gets the roster and status. If it is\n" \
    "                     connected, they are published to the nodes, and its key is the default for --keys\n" \
    "  --offline          " LOADER_OFFLINE_HELP "\n" \
    "  --keys DIR         the signing keys: PEM files (*.pem), SSH keys (*.ssh), and files that contain a\n" \
    "                     PKCS#11 URI (*.uri). If one is missing, it is named and the exit code is 4\n" \
    "  --network DIR      a network made by `network init`, in place of --config and --keys\n" \
    "  --lose-secrets     remove a node even if envelopes cannot open without it\n" \
    "  --allow-outage     publish the roster even if it closes secrets or breaks a quorum\n" JSON

/* A command takes exactly the options that its help lists. */
static const struct invocation {
    const char *name, *argument; /* NULL: it takes none */
    int (*on_host)(struct host *h, struct err *err);
    int (*on_roster)(struct roster_change *a, struct err *err);
    bool makes_host, takes_invitation, takes_files, waits_for_lock, is_of_network;
    const char *help;
} commands[] = {
    {"join", "NAME", .on_host = join_run, .makes_host = true, .takes_invitation = true, .help =
     "enfilade node join NAME [INVITATION]: generate the keys, the configuration and the entry for the roster\n\n"
     "With an INVITATION, the command posts the entry and prints a line for the network file. The node starts when\n"
     "that change is in force. A service waits for this; with --dir or --wait, the command itself waits.\n"
     "Without one, give --root-hash and --documents, and pass the entry file to `enfilade node admit`.\n"
     "An existing tokend.yaml is used. Without one, the keys are stored in SoftHSM.\n\n"
     "  --root-hash HEX    the hash of the first root document, from a source that you trust\n"
     ADDRESSES
     "  --role ROLE        hsm (default), or config for a configuration server\n"
     "  --status-key       for a configuration server: also generate a status key, and run a standby signer\n"
     "  --vendor NAME      the vendor of the HSM; default softhsm\n"
     "  --post-quantum     also generate a key for post-quantum sealing; needs OpenSSL 3.5 or later\n"
     "  --existing         use an existing token, as in `enfilade-tokend init --existing`\n"
     DOCUMENTS ENTRY HOST},
    {"attest", "FILE", .on_host = attest_run, .takes_files = true, .waits_for_lock = true, .help =
     "enfilade node attest FILE…: add the HSM's statements about the keys seal, kem and peer to the node's entry\n\n"
     "Give the files that the tool of a YubiHSM 2, a Luna or a Securosys Primus wrote, with the certificates up to the\n"
     "vendor's root. The command prints a new fingerprint, which is admitted like the first. The node keeps running.\n\n"
     "  --vendor NAME      also change the node's vendor, which must be yubihsm, luna or securosys\n"
     ENTRY HOST},
    {"post-quantum", NULL, .on_host = post_quantum_run, .waits_for_lock = true, .help =
     "enfilade node post-quantum: generate the node's ML-KEM key, and add it to the node's entry\n\n"
     "The host needs OpenSSL 3.5 or later. The command prints a new fingerprint, which is admitted like the first.\n"
     "The node keeps running. If the roster has the key already, the command checks that the token has it too.\n\n"
     ENTRY HOST},
    {"start", NULL, .on_host = start_run, .help =
     "enfilade node start: import documents, then start or reload the node\n\n"
     "The exit code is 4 while the roster lacks the node's entry or its mirrors do not answer.\n"
     "A host that joined with an invitation fetches the documents itself. If it has no systemd, or with --dir, its\n"
     "programs run in the background.\n\n"
     DOCUMENTS HOST},
    {"stop", NULL, .on_host = start_stop, .help =
     "enfilade node stop: stop the node and the other services of this host until the next `node start`\n\n"
     HOST},
    {"wait", NULL, .on_host = start_wait, .waits_for_lock = true, .help =
     "enfilade node wait: wait until the node is admitted, and start it\n\n"
     "The unit enfilade-join runs this command. In a new network it also waits for the first change, deletes the\n"
     "founding key, and pins the new root.\n\n"
     "  --wait SPAN        give up after SPAN (such as 1h), with exit code 4\n"
     HOST},
    {"rotate", "KEY", .on_host = rotate_run, .help =
     "enfilade node rotate pin|mirror|identity|keys: replace the PIN or a key, keeping the node's name\n\n"
     "The PIN changes while the node runs. For mirror and identity, the node stops until its new entry is admitted.\n"
     "`keys` generates new kem, seal and peer keys while the node runs. Once the entry is admitted, secrets are sealed\n"
     "to the new key, and the old keys serve until `retire-keys`. To change the log key, join under a new name.\n\n"
     DOCUMENTS ENTRY HOST},
    {"retire-keys", NULL, .on_host = rotate_keys_retire, .help =
     "enfilade node retire-keys: write the entry that has only the new kem, seal and peer keys\n\n"
     "The command lists the published envelopes that still need the old keys. Once the entry is admitted, the node\n"
     "no longer uses those keys, but its token keeps them. The node must be running.\n\n"
     "  --undo             write the entry that has both sets of keys again\n"
     IMPORT ENTRY HOST},
    {"destroy-keys", NULL, .on_host = rotate_keys_destroy, .help =
     "enfilade node destroy-keys: permanently destroy the retired kem, seal and peer keys\n\n"
     "The command lists the published envelopes that would close or lose a member. It cannot know unpublished ones.\n"
     "It destroys nothing unless the roster has only the new keys and they pass a test. The node must be running.\n\n"
     "  --dry-run          only list the envelopes\n"
     "  --yes              destroy the keys\n"
     "  --lose-secrets     do so even if a listed envelope would never open again\n"
     IMPORT HOST},
    {"consent", NULL, .on_host = consent_run, .waits_for_lock = true, .help =
     "enfilade node consent: allow this node's token to pass shares to the successor of a node\n\n"
     "`enfilade repair` needs this from the operators of the surviving members. Get each NAME=FINGERPRINT from that\n"
     "node's operator over a second channel. Given only a NAME, the command prints the roster's fingerprint to compare,\n"
     "and changes nothing. Without options, it lists the consents of this node.\n\n"
     "  --show             print this node's NAME=FINGERPRINT, which the other operators need\n"
     "  --replace NAME     consent to the replacement of this node; an earlier consent for it ends\n"
     "  --successor PARTY  the NAME=FINGERPRINT of the node that gets the shares\n"
     "  --helper PARTY     another member with which this node may rebuild a lost share (repeatable)\n"
     "  --in-memory POLICY a policy whose shares may enter tokend's memory for that, or '*' for all (repeatable).\n"
     "                     Leave out policies with `shares: in_token`\n"
     "  --days N           the consent expires after N days; default 14\n"
     "  --withdraw NAME    withdraw the consent to the replacement of this node\n"
     HOST},
    {"backup", "DIR", .on_host = backup_run, .help =
     "enfilade node backup DIR: save the configuration, the PIN, SoftHSM's tokens and the network's data\n\n"
     "The data is all documents, envelopes, large values and collateral. DIR must be new, and is not encrypted. It\n"
     "does not include the log, which the mirrors have. The node keeps running.\n\n"
     "  --data-only        save only the data, and no key or PIN, in DIR/NAME. DIR may be shared with other nodes.\n"
     "                     Each run adds what is new. The exit code is 4 if the backup may lack something\n"
     HOST "\n"
     "Example: enfilade node backup --data-only /mnt/enfilade\n"},
    {"import", "DIR", .on_host = backup_import, .help =
     "enfilade node import DIR: give the running node the secrets, large values and collateral from backups\n\n"
     "DIR is a backup of either form, or a directory of backups. The node verifies every file, and the other nodes\n"
     "copy what they lack from it. An import never undoes a removal or replaces a newer version.\n\n"
     HOST "\n"
     "Example: enfilade node import /mnt/enfilade\n"},
    {"move", "DIR", .on_host = backup_move, .help =
     "enfilade node move DIR: stop the node permanently on this host, and save it with its store\n\n"
     "DIR must be new, and is not encrypted. Pass it to `enfilade node restore`.\n\n"
     HOST},
    {"restore", "DIR", .on_host = restore_node, .makes_host = true, .takes_invitation = true, .help =
     "enfilade node restore DIR [INVITATION]: restore a backup or move on an empty host\n\n"
     "The node keeps its name and its shares. A new identity key locks out every other copy of it.\n"
     "A node that joined with an invitation asks the nodes in its backup for the current documents, and continues\n"
     "like `node join`. It needs an INVITATION only if none of those answers. Any other node needs --documents.\n\n"
     ADDRESSES DOWN
     "  --removed          bring back a node that was removed; run `enfilade plan --lift-revocation` first\n"
     "  --lose-log         for a node without mirrors: accept that its log starts over\n"
     DOCUMENTS ENTRY HOST},
    {"admit", "ENTRY", .on_roster = admit_run, .help =
     "enfilade node admit ENTRY: sign the next roster with this entry, and its status\n\n"
     "First compare `sha256sum ENTRY` with the fingerprint that the node's operator saw.\n"
     "If the entry names a key attestation, ENTRY.attestation must exist too, and is verified.\n\n"
     "  --replace NAME     remove this node too, in an order that keeps the quorums\n"
     DOWN SIGNER},
    {"remove", "NAME", .on_roster = admit_remove, .help =
     "enfilade node remove NAME: revoke the name, and sign a roster and status without it\n\n"
     DOWN SIGNER},
};

static const char found_help[] =
    "enfilade network found NETWORK: start a new network, with this host as its configuration server\n\n"
    "The command signs the first documents with a temporary founding key, starts the server and the signer, and prints\n"
    "the invitation for nodes, key holders and workloads. The first change passes the roles to their holders, and the\n"
    "founding key is then deleted.\n\n"
    "  --name NAME        the name of this server\n"
    "  --address ADDRESS  the HOST:PORT that everybody connects to\n"
    "  --listen ADDRESS   a numeric address to listen on; needed if --address is a host name or behind NAT\n"
    "  --region NAME      the server's region\n"
    "  --operator NAME    the server's operator\n"
    "  --tag-profile N    the tag profile that all HSMs of the network must support; default 2\n"
    HOST;
/* clang-format on */

static size_t keep_listed(struct cli_option *options, size_t count, const char *text)
{
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        char line[32];
        (void)snprintf(line, sizeof(line), "\n  --%s ", options[i].name);
        if (strstr(text, line) != NULL)
            options[kept++] = options[i];
    }
    return kept;
}

static int parse(const struct invocation *c, int argc, char **argv, struct node_command *o)
{
    const char *wait = NULL;
    struct cli_list words = {.count = 0};
    struct err err = {0};
    struct cli_option options[] = {
        {"dir", .value = &o->dir},
        {"name", .value = &o->name},
        {"tag-profile", .value = &o->tag_profile},
        {"status-key", .flag = &o->status_key},
        {"documents", .value = &o->documents},
        {"root-hash", .value = &o->root_hash},
        {"out", .value = &o->out},
        {"role", .value = &o->role},
        {"address", .value = &o->address},
        {"listen", .value = &o->listen},
        {"gossip", .value = &o->gossip},
        {"region", .value = &o->region},
        {"operator", .value = &o->operator_},
        {"vendor", .value = &o->vendor},
        {"config", .value = &o->config},
        {"keys", .value = &o->keys},
        {"network", .value = &o->network},
        {"replace", .value = &o->replace},
        {"show", .flag = &o->consent.show},
        {"successor", .value = &o->consent.successor},
        {"helper", .list = &o->consent.helpers},
        {"in-memory", .list = &o->consent.in_memory},
        {"days", .value = &o->consent.days},
        {"withdraw", .value = &o->consent.withdraw},
        {"wait", .value = &wait},
        {"down", .list = &o->down},
        {"post-quantum", .flag = &o->post_quantum},
        {"existing", .flag = &o->existing},
        {"lose-secrets", .flag = &o->lose_secrets},
        {GUARD_OPTION, .flag = &o->allow_outage},
        {LOADER_OFFLINE_OPTION, .flag = &o->is_offline},
        {"removed", .flag = &o->was_removed},
        {"data-only", .flag = &o->is_data_only},
        {"undo", .flag = &o->undo},
        {"yes", .flag = &o->yes},
        {"dry-run", .flag = &o->dry_run},
        {"lose-log", .flag = &o->lose_log},
        {"json", .flag = &o->json},
    };
    size_t count = keep_listed(options, sizeof(options) / sizeof(options[0]), c->help);
    int exit_code = cli_parse(argc, argv, options, count, c->help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (c->argument == NULL && words.count != 0)
        return cli_usage("node %s takes only options", c->name);
    if (c->takes_invitation && words.count == 2)
        o->invitation = words.at[1];
    else if (c->takes_files && words.count > 0)
        o->files = words;
    else if (c->argument != NULL && words.count != 1)
        return cli_usage("%s %s takes %sone %s", c->is_of_network ? "network" : "node", c->name,
                         c->takes_files ? "at least " : "", c->argument);
    if (o->invitation != NULL && o->documents != NULL)
        return cli_usage("node %s takes either an INVITATION or --documents", c->name);
    o->word = words.at[0];
    o->waits_for_lock = c->waits_for_lock;
    return wait == NULL || cli_span(wait, "wait", &o->wait_ms, &err) == 0 ? CLI_GO : cli_fail(&err, o->json);
}

static int run_on_host(const struct invocation *c, const struct node_command *o, struct err *err)
{
    struct host h;
    assert(c->on_host != NULL);
    int rc = host_open(o, c->makes_host, &h, err);
    if (rc == 0)
        rc = c->on_host(&h, err);
    host_close(&h);
    return rc;
}

static int run_on_roster(const struct invocation *c, const struct node_command *o, struct err *err)
{
    struct roster_change a;
    int rc = roster_change_open(o, &a, err);
    if (rc == 0)
        rc = c->on_roster(&a, err);
    roster_change_close(&a);
    return rc;
}

static int run(const struct invocation *c, int argc, char **argv)
{
    struct node_command o = {0};
    struct err err = {0};
    int exit_code = parse(c, argc, argv, &o);
    if (exit_code != CLI_GO)
        return exit_code;
    int rc = secret_setup(&err);
    if (rc == 0)
        rc = c->on_roster != NULL ? run_on_roster(c, &o, &err) : run_on_host(c, &o, &err);
    return rc == 0 ? EXIT_DONE : cli_fail(&err, o.json);
}

int verbs_run_on_new_host(const char *name, const char *argument, const char *help_text,
                          int (*on_host)(struct host *h, struct err *err), int argc, char **argv)
{
    const struct invocation c = {name, argument, on_host, .makes_host = true, .is_of_network = true, .help = help_text};
    return run(&c, argc, argv);
}

int network_found(int argc, char **argv)
{
    return verbs_run_on_new_host("found", "NETWORK", found_help, found_run, argc, argv);
}

int verb_node(int argc, char **argv)
{
    for (size_t i = 0; argc > 0 && i < sizeof(commands) / sizeof(commands[0]); i++)
        if (strcmp(argv[0], commands[i].name) == 0)
            return run(&commands[i], argc - 1, argv + 1);
    return cli_dispatch(argc, argv, NULL, 0, help);
}
