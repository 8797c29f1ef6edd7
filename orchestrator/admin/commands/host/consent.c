/* consent: `node consent` runs `enfilade-tokend consent` as tokend's user. */
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "common/documents/roster_keys.h"
#include "common/walk/repair_context.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_keys.h"
#include "orchestrator/admin/host/host_tpm_check.h"
#include "orchestrator/client/join/join_request.h"
#include <string.h>

static bool lacks_fingerprint(const char *party)
{
    return party != NULL && strchr(party, '=') == NULL;
}

static int show_listed(const struct host *h, const char *name, struct err *err)
{
    if (!lacks_fingerprint(name))
        return 0;
    if (!name_ok(bytes_str(name)))
        return err_set(err, ERR_USAGE, "--successor and --helper take NAME=KEY_HASH");

    const struct roster_node *n = roster_entry_current(h->loaded.shelf, name);
    if (n == NULL || n->profile == 0) {
        node_command_progress(h->command, "the roster on this host has no HSM node %s", name);
        return 0;
    }

    uint8_t hash[HASH_LEN], fingerprint[PARTY_FINGERPRINT_LEN];
    sha256(n->mlkem, hash);
    context_party(bytes_str(h->network), bytes_str(name), roster_keys_newest_seal(n),
                  n->mlkem.len > 0 ? BYTES_OF(hash) : BYTES_NONE, fingerprint);
    node_command_progress(h->command, "according to the roster: %s=%s", name, hex_text(BYTES_OF(fingerprint)).text);
    return 0;
}

/* The fingerprint of a node's request looks like a key hash, and a consent with it would never match. */
static int check_party(const struct host *h, const char *party, struct err *err)
{
    const char *given = strchr(party, '=') + 1;
    name_text name;
    WORDS_COPY_BYTES(name, BYTES(party, strcspn(party, "=")));

    CLEANUP(join_request_done) struct join_request request = {.kind = JOIN_NODE};
    const struct roster_node *n = roster_entry_current(h->loaded.shelf, name);
    if (n != NULL)
        TRY(join_request_of_node(n, h->network, &request.body, err));
    else if (h->link.remote != NULL)
        (void)!join_request_fetch(h->link.remote, h->network, JOIN_NODE, given, &request, &(struct err){0});

    char fingerprint[JOIN_FINGERPRINT_LEN + 1];
    join_request_fingerprint(buf_view(&request.body), fingerprint);
    if (strcasecmp(given, fingerprint) != 0)
        return 0;
    return err_set(
        err, ERR_USAGE,
        "no consent was given, because %s is the fingerprint that `node join` prints. Ask the operator of %s "
        "for the key hash that `enfilade node consent --show` prints",
        given, name);
}

/* An operator can still consent while the other nodes do not answer. */
static int check_parties(struct host *h, struct err *err)
{
    if (h->command->consent.successor == NULL || host_network_read(h, &(struct err){0}) != 0)
        return 0;

    for (size_t i = 0; i < h->command->consent.helpers.count; i++)
        TRY(check_party(h, h->command->consent.helpers.at[i], err));
    return check_party(h, h->command->consent.successor, err);
}

/* The roster is only its signers' word, so its fingerprints are shown and never used. */
static int require_fingerprints(struct host *h, struct err *err)
{
    const struct cli_list *helpers = &h->command->consent.helpers;
    bool lacks_any = lacks_fingerprint(h->command->consent.successor);
    for (size_t i = 0; i < helpers->count; i++)
        lacks_any |= lacks_fingerprint(helpers->at[i]);
    if (!lacks_any)
        return check_parties(h, err);

    TRY(host_network_read(h, err));
    TRY(show_listed(h, h->command->consent.successor, err));
    for (size_t i = 0; i < helpers->count; i++)
        TRY(show_listed(h, helpers->at[i], err));
    return err_set(err, ERR_USAGE,
                   "no consent was given. Ask each of those nodes' operators what `enfilade node consent --show` "
                   "prints, compare it, and repeat this command with NAME=KEY_HASH");
}

static int consent_run(struct host *h, struct err *err)
{
    TRY(host_config_read(h, "node.yaml", err));
    if (!h->is_hsm)
        return err_set(err, ERR_USAGE, "%s is a configuration server, and holds no shares", h->name);
    TRY(require_fingerprints(h, err));

    const struct node_command *o = h->command;
    const struct path config = path_in(h->etc.text, "tokend.yaml");
    char program[CLI_PROGRAM_MAX];
    struct user_command c = {.words = {cli_program("enfilade-tokend", program), "consent"}, .prints = true};
    user_command_add_option(&c, "--config", config.text);
    user_command_add_option(&c, "--replace", o->replace);
    user_command_add_option(&c, "--successor", o->consent.successor);
    user_command_add_option(&c, "--days", o->consent.days);
    user_command_add_option(&c, "--withdraw", o->consent.withdraw);
    for (size_t i = 0; i < o->consent.helpers.count; i++)
        user_command_add_option(&c, "--helper", o->consent.helpers.at[i]);
    for (size_t i = 0; i < o->consent.in_memory.count; i++)
        user_command_add_option(&c, "--in-memory", o->consent.in_memory.at[i]);
    user_command_add_flag(&c, "--show", o->consent.show);
    user_command_add_flag(&c, "--json", o->json);

    TRY(host_keys_prepare(h, err));
    TRY(user_run(&h->token_user, &c, err));

    if (o->consent.show)
        node_command_progress(o, "%s %s", h->name, host_tpm_check_describe(h));
    return 0;
}

static const struct command_option options[] = {
    OPTION_FLAG(struct node_command, consent.show, "show",
                "Print this node's NAME=KEY_HASH, which the other operators need, and whether its host enforces "
                "tokend's own checks. The hash is not the fingerprint in network.yaml."),
    OPTION_TEXT(struct node_command, replace, "replace", "NAME",
                "Consent to the replacement of this node. An earlier consent for it ends."),
    OPTION_TEXT(struct node_command, consent.successor, "successor", "PARTY",
                "The NAME=KEY_HASH of the node that gets the shares."),
    OPTION_LIST(struct node_command, consent.helpers, "helper", "PARTY",
                "Another member with which this node may rebuild a lost share. Can be repeated."),
    OPTION_LIST(struct node_command, consent.in_memory, "in-memory", "POLICY",
                "A policy whose shares may enter tokend's memory for that, or '*' for all. Can be repeated. Leave out "
                "policies with `shares: in_token`."),
    OPTION_TEXT(struct node_command, consent.days, "days", "N", "The consent expires after N days. The default is 14."),
    OPTION_TEXT(struct node_command, consent.withdraw, "withdraw", "NAME",
                "Withdraw the consent to the replacement of this node."),
    HOST_ROWS,
};

const struct command command_node_consent = {
    HOST_COMMAND(options),
    .description =
        "`enfilade repair` needs this from the operators of the surviving members. Get each NAME=KEY_HASH from that "
        "node's operator over a second channel. Given only a NAME, the command prints the roster's key hash to "
        "compare, and changes nothing. Without options, it lists the consents of this node.\n\n"
        "Consent to a successor for only one node at a time. Withdrawing a consent does not take back shares that have "
        "moved. tokend keeps the consents in its consent_dir, which no backup includes.",
    .example = "enfilade node consent --replace n2 --successor \"n5=$key_hash\"",
    HOST_DEFAULTS(.on_host = consent_run, .access = HOST_WAIT),
    .run = host_command_run,
};
