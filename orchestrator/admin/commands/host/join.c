/* join: `node join` turns an empty host into a node that waits to be added to the roster. */
#include "common/base/file.h"
#include "orchestrator/admin/commands/host/backup_marks.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/commands/host/host_units.h"
#include "orchestrator/admin/commands/host/post_quantum.h"
#include "orchestrator/admin/commands/host/start.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_keys.h"
#include "orchestrator/admin/host/host_tokens.h"
#include "orchestrator/admin/host/host_tpm_check.h"
#include "orchestrator/admin/join/host_names.h"
#include "orchestrator/client/join/join_defaults.h"
#include <errno.h>

static int check_options(const struct node_command *o, struct err *err)
{
    if (o->address == NULL || o->region == NULL || o->operator_ == NULL || o->invitation == NULL)
        return err_set(err, ERR_USAGE, "join needs an INVITATION, --address, --region and --operator");
    if (o->role != NULL && !str_equal(o->role, "hsm") && !str_equal(o->role, "config"))
        return err_set(err, ERR_USAGE, "--role must be hsm or config");
    return cli_value(text_name(o->word, "the node's name", err), err);
}

static int apply_options(struct host *h, struct err *err)
{
    const struct node_command *o = h->command;
    TRY(check_options(o, err));

    bool is_hsm = o->role == NULL || str_equal(o->role, "hsm");
    if (host_has(h, "node.yaml")) {
        TRY(host_config_read(h, "node.yaml", err));
        if (str_equal(h->name, o->word) && h->is_hsm != is_hsm)
            return err_set(err, ERR_USAGE, "%s has node %s/%s already, whose role cannot change: add --role %s",
                           h->etc.text, h->network, h->name, h->is_hsm ? "hsm" : "config");
        if (!str_equal(h->name, o->word))
            return err_set(err, ERR_USAGE,
                           "%s has node %s/%s already, with another name: a host has one "
                           "node. " HOST_CONFIG_START_OVER,
                           h->etc.text, h->network, h->name);
        return 0;
    }

    if (host_has(h, HOST_RESTORED))
        return err_set(err, ERR_USAGE, "a restore was started in %s: run it again. " HOST_CONFIG_START_OVER,
                       h->etc.text);
    WORDS_COPY(h->name, o->word);
    h->is_hsm = is_hsm;
    return 0;
}

static int check_tags(const struct host *h, const char *given, struct err *err)
{
    uint64_t profile = 1, wanted = shelf_root(h->loaded.shelf)->root.tag_profile;
    if (given[0] != '\0')
        TRY(cli_value(text_u64(given, "tag_profile", 1, UINT8_MAX, &profile, err), err));
    if (profile == wanted)
        return 0;

    return err_set(err, ERR_CONFIG,
                   "this network needs a %s/tokend.yaml with `tag_profile: %u`: `enfilade-tokend probe` shows whether "
                   "an HSM supports it",
                   h->etc.text, (unsigned)wanted);
}

static int check_token(const struct host *h, bool *ret_has_keys, struct err *err)
{
    *ret_has_keys = false;
    if (h->command->existing && !(h->is_hsm && host_has(h, "tokend.yaml")))
        return err_set(err, ERR_USAGE, "--existing needs your HSM's %s/tokend.yaml: `enfilade-tokend probe` prints one",
                       h->etc.text);
    if (!h->is_hsm || !host_has(h, "tokend.yaml")) /* SoftHSM supports every tag profile */
        return 0;

    struct host_token token;
    TRY(host_config_read_token(h, h->etc.text, &token, err));
    if (strstr(token.module.text, "softhsm") == NULL && h->command->vendor == NULL)
        return err_set(err, ERR_USAGE, "name the vendor of this HSM with --vendor");
    *ret_has_keys = host_has(h, token.identity.text);
    return check_tags(h, token.tag_profile, err);
}

static int create_token(const struct host *h, struct err *err)
{
    const struct document *root = shelf_root(h->loaded.shelf);
    const struct host_new_token token = {.module = HOST_CONFIG_SOFTHSM, .tag_profile = root->root.tag_profile};
    return host_config_create_token(h, &token, err);
}

/* A mistyped address should be found before people sign a change with it. */
static int fetch_documents(struct host *h, struct err *err)
{
    if (!host_has(h, "node.yaml"))
        TRY(host_config_try_listen(h->command, err));
    h->is_connected = true;
    return host_network_fetch(h, err);
}

/* A signer may still be running with an earlier key. It is started again with the node. */
static int add_status_key(const struct host *h, struct err *err)
{
    const struct path path = path_in(h->etc.text, HOST_STATUS_KEY);
    if (host_keys_was_removed(h, path.text)) { /* no change may give it the role again */
        if (remove(path.text) != 0)
            return file_fault(path.text, errno, "deleted", err);
        node_command_progress(h->command, "the network has removed this host's status key, so it gets a new one");
    }

    if (!host_has(h, HOST_STATUS_KEY)) {
        TRY(host_units_stop_signer(h, err));
        if (host_has(h, "node.yaml"))
            backup_marks_clear_keys(h); /* no backup has the new key */
    }
    return host_keys_status_key(h, &(struct note_key){.name = ""}, err);
}

/* While this roster is in force, `node reset` knows that the node was never admitted. */
static int remember_roster(const struct host *h, struct err *err)
{
    const struct document *roster = shelf_roster(h->loaded.shelf);
    if (roster == NULL || host_has(h, HOST_JOINED) || host_has(h, h->identity.text))
        return 0;
    return file_write(path_in(h->etc.text, HOST_JOINED).text, BYTES_OF(roster->hash), 0644, err);
}

static int join_run(struct host *h, struct err *err)
{
    TRY(host_config_check_here(h, err));
    TRY(apply_options(h, err));
    TRY(host_new_entry(h, err));
    TRY(host_config_check_listen(h->command, err));

    TRY(fetch_documents(h, err));
    (void)host_names_check(&h->me.node, roster_entry_current(h->loaded.shelf, h->name), HOST_NAMES_JOIN_AGAIN);

    bool has_keys;
    TRY(check_token(h, &has_keys, err));
    if (!has_keys) /* do not generate keys for a name that cannot be used */
        TRY(roster_entry_check_name(h->loaded.shelf, &h->me.node, err));

    TRY(remember_roster(h, err));
    TRY(host_network_take(h, err));

    if (h->is_hsm && !host_has(h, "tokend.yaml"))
        TRY(create_token(h, err));
    if (h->command->existing && !has_keys)
        TRY(host_tokens_add_log_token(h, err));
    TRY(host_keys_make(h, err));
    if (h->command->status_key)
        TRY(add_status_key(h, err));
    host_keep_attestation(h);
    if (h->command->post_quantum)
        TRY(post_quantum_add_key(h, err));

    if (h->is_hsm && !host_has(h, "node.yaml")) /* an earlier node may have left a list, or switched the check off */
        TRY(host_tpm_check_delete(h, err));
    TRY(host_save_entry(h, err));
    TRY(host_config_write(h, host_has(h, "node.yaml") ? h->etc.text : NULL, err));

    TRY(host_tpm_check_test(h, err));
    return start_when_admitted(h, err);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct node_command *o = arguments;
    const bool has_name = operands.count == 2 || (operands.count == 1 && strchr(operands.at[0], ':') == NULL);
    o->invitation = operands.at[has_name ? 1 : 0];

    static name_text host_name;
    if (!has_name)
        TRY(join_defaults_name("a NAME as the first argument", host_name, err));
    o->word = has_name ? operands.at[0] : host_name;
    return host_command_run(o, operands, err);
}

static const struct command_option options[] = {
    HOST_ADDRESS_ROWS,
    HOST_GOSSIP_ROW,
    HOST_LABEL_ROWS,
    OPTION_TEXT(struct node_command, role, "role", "ROLE", "hsm (the default), or config for a configuration server."),
    OPTION_FLAG(struct node_command, status_key, "status-key",
                "Also generate a status key that only root can read, and run a standby signer."),
    OPTION_TEXT(struct node_command, vendor, "vendor", "NAME", "The vendor of the HSM. The default is softhsm."),
    OPTION_FLAG(struct node_command, post_quantum, "post-quantum",
                "Also generate a key for post-quantum sealing. This needs OpenSSL 3.5 or later."),
    OPTION_FLAG(struct node_command, existing, "existing",
                "Use an existing token, as in `enfilade-tokend init --existing`. If it lacks Ed25519, a SoftHSM token "
                "for the log's keys is created and added to tokend.yaml."),
    HOST_WAIT_ROW,
    HOST_ROWS,
};

const struct command command_node_join = {
    .operands = "[NAME] INVITATION",
    .operands_max = 2,
    HOST_COMMAND(options),
    .description =
        "The command generates the node's keys, its configuration and its entry for the roster. It needs --address, "
        "--region and --operator. It uses an existing tokend.yaml. Without one, the keys are stored in SoftHSM. "
        "The default NAME is the host name up to its first dot.\n\n"
        "It posts the entry and prints a line for `enfilade add`. The node starts when "
        "that change is in force. A service waits for this; with --dir or --wait, the command itself waits. With "
        "--wait 0 it never does.",
    .example = "enfilade node join \"$invitation\" --address 10.0.0.11 --region east --operator alice",
    HOST_DEFAULTS(.on_host = join_run, .access = HOST_CREATE),
    .run = run,
};
