/* join: `node join` turns an empty host into a node that waits to be added to the roster. */
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/commands/host/verbs.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_keys.h"
#include "orchestrator/base/words.h"

static int check_options(const struct node_command *o, struct err *err)
{
    if (o->address == NULL || o->region == NULL || o->operator_ == NULL ||
        (o->root_hash == NULL && o->invitation == NULL))
        return err_set(err, ERR_USAGE, "join needs --address, --region, --operator and --root-hash or an INVITATION");
    if (o->invitation != NULL && (o->root_hash != NULL || o->out != NULL))
        return err_set(err, ERR_USAGE, "--root-hash and --out cannot be combined with an INVITATION");
    if (o->role != NULL && strcmp(o->role, "hsm") != 0 && strcmp(o->role, "config") != 0)
        return err_set(err, ERR_USAGE, "--role must be hsm or config");
    if (o->status_key && (o->invitation == NULL || !bytes_is(bytes_str(o->role), "config")))
        return err_set(err, ERR_USAGE, "--status-key needs an INVITATION and --role config");
    return cli_value(text_name(o->word, "the node's name", err), err);
}

static int apply_options(struct host *h, struct err *err)
{
    const struct node_command *o = h->command;
    uint8_t root_hash[HASH_LEN] = {0};
    TRY(check_options(o, err));
    bool is_hsm = o->role == NULL || strcmp(o->role, "hsm") == 0;
    if (o->root_hash != NULL)
        TRY(cli_value(text_hex(o->root_hash, "--root-hash", root_hash, HASH_LEN, err), err));
    if (host_has(h, "node.yaml")) {
        TRY(host_config_read(h, "node.yaml", err));
        if (strcmp(h->name, o->word) != 0 || h->is_hsm != is_hsm ||
            (o->root_hash != NULL && memcmp(h->root_hash, root_hash, HASH_LEN) != 0))
            return err_set(err, ERR_USAGE,
                           "%s has node %s/%s already, with another name, role or root: a host has one node",
                           h->etc.text, h->network, h->name);
        return 0;
    }
    if (host_has(h, HOST_RESTORED))
        return err_set(err, ERR_USAGE, "a restore was started in %s: run it again", h->etc.text);
    words_copy(h->name, sizeof(h->name), o->word);
    memcpy(h->root_hash, root_hash, HASH_LEN);
    h->is_hsm = is_hsm;
    return 0;
}

static int check_tags(const struct host *h, const char *given, struct err *err)
{
    uint64_t profile = 1, wanted = shelf_find(h->loaded.shelf, DOCUMENT_ROOT, BYTES_NONE)->root.tag_profile;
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
    struct host_token token;
    *ret_has_keys = false;
    if (h->command->existing && !(h->is_hsm && host_has(h, "tokend.yaml")))
        return err_set(err, ERR_USAGE, "--existing needs your HSM's %s/tokend.yaml: `enfilade-tokend probe` prints one",
                       h->etc.text);
    if (!h->is_hsm || !host_has(h, "tokend.yaml")) /* SoftHSM supports every tag profile */
        return 0;
    TRY(host_config_read_token(h, h->etc.text, &token, err));
    if (strstr(token.module.text, "softhsm") == NULL && h->command->vendor == NULL)
        return err_set(err, ERR_USAGE, "name the vendor of this HSM with --vendor");
    *ret_has_keys = host_has(h, token.identity.text);
    return check_tags(h, token.tag_profile, err);
}

/* A mistyped address should be found before people sign a change with it. */
static int fetch_documents(struct host *h, struct err *err)
{
    if (!host_has(h, "node.yaml"))
        TRY(host_config_try_listen(h->command, err));
    h->is_connected = true;
    return host_network_fetch(h, err);
}

int join_run(struct host *h, struct err *err)
{
    bool has_keys;
    TRY(host_config_check_here(h, err));
    TRY(apply_options(h, err));
    TRY(host_new_entry(h, err));
    TRY(host_config_check_listen(h->command, err));
    if (h->command->invitation != NULL)
        TRY(fetch_documents(h, err));
    TRY(host_read_documents(h, err));
    TRY(check_token(h, &has_keys, err));
    if (!has_keys) /* do not generate keys for a name that cannot be used */
        TRY(roster_entry_check_name(h->loaded.shelf, &h->me.node, err));
    TRY(h->command->invitation != NULL ? host_network_take(h, err) : host_import_documents(h, err));
    if (h->is_hsm && !host_has(h, "tokend.yaml"))
        TRY(host_config_write_token(h, NULL, err));
    TRY(host_keys_make(h, err));
    if (h->command->status_key)
        TRY(host_keys_status_key(h, &(struct note_key){.name = ""}, err));
    host_keep_attestation(h);
    if (h->command->post_quantum)
        TRY(post_quantum_add_key(h, err));
    TRY(host_save_entry(h, err));
    TRY(host_config_write(h, host_has(h, "node.yaml") ? h->etc.text : NULL, err));
    return start_or_write_entry(h, err);
}
