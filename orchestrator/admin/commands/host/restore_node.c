/* restore_node: `node restore` turns an empty host into the node of a backup.
 *
 * An HSM node gets a new identity key. The roster has one identity for each name, mirrors accept no other, and a
 * node appends nothing before its mirrors have answered. So only one of all existing copies can continue the log. */
#include "orchestrator/admin/commands/host/restore_node.h"
#include "common/base/cleanup.h"
#include "common/base/duration.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/documents/roster_attestation.h"
#include "common/net/certificate.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/host/backup_file.h"
#include "orchestrator/admin/commands/host/backup_marks.h"
#include "orchestrator/admin/commands/host/backup_places.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/commands/host/host_units.h"
#include "orchestrator/admin/commands/host/post_quantum.h"
#include "orchestrator/admin/commands/host/start.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_dev.h"
#include "orchestrator/admin/host/host_keys.h"
#include "orchestrator/admin/host/host_tpm_check.h"
#include "orchestrator/admin/join/fork_guard.h"
#include "orchestrator/admin/loader/backup_directory.h"
#include "proto/counts_state.h"
#include <string.h>

#define CONF_MAX 65536u

static int check_backup(const char *from, struct err *err)
{
    if (!path_exists(from, BACKUP_SUMS))
        return err_set(err, ERR_USAGE, "%s is not a complete result of `enfilade node backup` or `move`", from);

    const struct user_command c = {.words = {"sha256sum", "--check", "--strict", "--status", BACKUP_SUMS},
                                   .directory = from};
    if (user_run(USER_SELF, &c, NULL) != 0)
        return err_set(err, ERR_INTEGRITY,
                       "%s is damaged: `sha256sum --check " BACKUP_SUMS "` in it names the file; copy that again",
                       from);
    return 0;
}

static bool is_begun(const struct host *h, const char *from)
{
    CLEANUP(buf_done) struct buf ours = {0}, theirs = {0};
    return user_read(USER_SELF, path_in(h->etc.text, HOST_RESTORED).text, &ours, NULL) == 0 &&
           user_read(USER_SELF, path_in(from, BACKUP_SUMS).text, &theirs, NULL) == 0 &&
           bytes_equal(buf_view(&ours), buf_view(&theirs));
}

static int check_empty(const struct host *h, struct err *err)
{
    const char *const places[][2] = {
        {h->etc.text, "node.yaml"},         {h->etc.text, "tokend.yaml"}, {h->vault.text, "pin"},
        {h->vault.text, "log-pin"},         {h->vault.text, "tokens"},    {h->state.text, "store"},
        {h->etc.text, h->identity_key.text}};
    for (size_t i = 0; i < COUNT_OF(places); i++)
        if (path_exists(places[i][0], places[i][1]))
            return err_set(err, ERR_USAGE,
                           "%s exists, and restore never overwrites a node: move it away, or delete that node with "
                           "`enfilade node reset`",
                           path_in(places[i][0], places[i][1]).text);
    return 0;
}

/* Will the new copy know every entry that the old one signed? */
static int check_log(const struct host *h, const struct roster_node *listed, bool has_store, struct err *err)
{
    const struct document *roster = shelf_roster(h->loaded.shelf);
    struct note_key mirrors[ROSTER_MIRRORS_MAX];
    TRY(fork_guard_check_down(h->command, listed, err));
    if (has_store)
        return 0;

    if (roster_mirrors(roster, bytes_str(h->name), mirrors) == 0 && !h->command->lose_log)
        return err_set(
            err, ERR_USAGE,
            "no node mirrors the log of %s, so it would start over and contradict its old receipts. Use `enfilade node "
            "move` if the old disk can be read. Otherwise add --lose-log, and reseal to a new node",
            h->name);
    return fork_guard_check_mirrors(h->command, roster, h->name, err);
}

/* The newest of the backup's rosters that lists the node has its entry. They are among the loaded files, oldest first.
 */
static bool find_removed_entry(const struct host *h, struct roster_entry *ret)
{
    for (size_t i = h->loaded.files.count; i-- > 0;) {
        const struct folder_file *file = h->loaded.files.at[i];
        CLEANUP_POINTER(document_unref) struct document *roster = NULL;
        if (file->claim.type != DOCUMENT_ROSTER ||
            loader_verify(&h->loaded, buf_view(&file->note), file->path, &roster, &(struct err){0}) != 0)
            continue;

        const struct roster_node *entry = roster_find(roster, bytes_str(h->name));
        if (entry != NULL) {
            roster_entry_init(ret, entry);
            return true;
        }
    }
    return false;
}

/* A saved store is not used, because nothing shows that no other copy has run since. `plan` checks that the mirrors
 * still have the log. */
static int check_removed(struct host *h, struct err *err)
{
    if (!h->command->was_removed || !host_network_is_used(h) || !h->is_hsm)
        return err_set(
            err, ERR_USAGE,
            "%s is not in the roster: join under a new name. To bring back an HSM node's shares in a connected "
            "network, run `enfilade plan --lift-revocation %s`, and restore with --removed",
            h->name, h->name);

    if (!find_removed_entry(h, &h->me))
        return err_set(err, ERR_USAGE, "no roster in the backup lists %s", h->name);
    TRY(check_log(h, &h->me.node, false, err));
    return roster_entry_apply_options(&h->me, h->command, err);
}

/* Fills h->me. Writes nothing. */
static int check_network(struct host *h, const char *from, bool *ret_has_store, struct err *err)
{
    TRY(host_read_documents(h, err));
    if (!host_network_is_used(h)) {
        int rc = shelf_fresh(h->loaded.shelf, now_ms(), err);
        if (rc != 0)
            return err_wrap(err, rc, "--documents must hold the current documents");
    }

    const struct roster_node *listed = roster_entry_current(h->loaded.shelf, h->name);
    if (listed == NULL)
        return check_removed(h, err);
    TRY(roster_entry_check_name(h->loaded.shelf, listed, err));
    roster_entry_init(&h->me, listed);
    TRY(roster_entry_apply_options(&h->me, h->command, err));

    /* While the roster has the backup's identity, no other copy has run since. */
    *ret_has_store =
        path_exists(from, BACKUP_STORE) && roster_entry_has_identity(listed, path_in(from, "identity.pem").text);
    return h->is_hsm ? check_log(h, listed, *ret_has_store, err) : 0;
}

/* Unpacks and syncs an archive. `modes` is an argument for chmod(1). */
static int unpack(const struct user *u, struct path archive, const char *directory, const char *modes, struct err *err)
{
    const struct user_command make = {.words = {"mkdir", "-p", "-m", "0700", directory}};
    const struct user_command tar = {
        .words = {"tar", "--extract", "--file=-", "--no-same-owner"}, .directory = directory, .in = archive.text};
    const struct user_command set_modes = {.words = {"chmod", "-R", modes, directory}};
    const struct user_command sync = {.words = {"find", directory, "-type", "d,f", "-exec", "sync", "{}", "+"}};

    TRY(user_run(u, &make, err));
    TRY(user_run(u, &tar, err));
    TRY(user_run(u, &set_modes, err));
    return user_run(u, &sync, err);
}

int restore_unpack_documents(const char *from, const char *directory, struct err *err)
{
    return unpack(USER_SELF, path_in(from, "documents.tar"), directory, "a+rX", err);
}

static int put_softhsm(const struct host *h, const char *from, const char *conf, struct err *err)
{
    const struct path tokens = path_in(h->vault.text, "tokens");
    user_remove(&h->token_user, tokens.text); /* of an interrupted restore */
    TRY(unpack(&h->token_user, path_in(from, "tokens.tar"), tokens.text, "go=", err));

    CLEANUP(buf_done) struct buf rest = {0};
    TRY(user_read(USER_SELF, path_in(from, "softhsm2.conf").text, &rest, err));

    CLEANUP(buf_done) struct buf text = {.max = CONF_MAX};
    buf_printf(&text, "directories.tokendir = %s\n", host_dev_to_config(h, tokens).text);
    buf_put(&text, buf_view(&rest));
    if (!buf_ok(&text))
        return err_nomem(err);
    return user_write(&h->token_user, conf, buf_view(&text), err);
}

/* An existing PIN file is kept, because the HSM's PIN may have changed since the backup. */
static int put_pin(const struct host *h, struct path from, const char *to, struct err *err)
{
    if (to[0] == '\0' || host_has(h, to))
        return 0;
    return user_copy_secret(USER_SELF, from.text, &h->token_user, to, err);
}

struct key_history {
    const struct roster_node *listed, *token;
    uint64_t listed_version, token_version; /* of the backup's newest roster with those keys, or 0 */
};

static int read_key_history(void *arg, const char *path, [[maybe_unused]] const char *name, struct err *)
{
    struct key_history *k = arg;
    CLEANUP(buf_done) struct buf note = {0};
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (file_read(path, NOTE_MAX, &note, NULL) != 0 || document_parse_note(buf_view(&note), path, &d, NULL) != 0)
        return 0;

    const struct roster_node *was = d->type == DOCUMENT_ROSTER ? roster_find(d, bytes_str(k->listed->name)) : NULL;
    if (was != NULL && roster_entry_shares_keys(was, k->listed) && d->version > k->listed_version)
        k->listed_version = d->version;
    if (was != NULL && roster_entry_shares_keys(was, k->token) && d->version > k->token_version)
        k->token_version = d->version;
    return 0;
}

/* A token may lack the listed keys only if the backup's rosters show that its own keys have replaced them. */
static int check_token_keys(const struct host *h, const char *from, const struct roster_node *listed, struct err *err)
{
    if (roster_entry_shares_keys(listed, &h->me.node))
        return 0;

    struct key_history k = {.listed = listed, .token = &h->me.node};
    TRY(backup_directory_each_file(path_in(from, BACKUP_DATA).text, read_key_history, &k, err));
    if (k.listed_version == 0 || k.token_version <= k.listed_version)
        return err_set(err, ERR_USAGE,
                       "the roster has %s with other keys than this backup: restore a newer one, or "
                       "join under a new name",
                       h->name);

    (void)fprintf(stderr,
                  "enfilade: warning: this backup's keys replace the older ones that a restore has put into the "
                  "roster, so %s loses its shares of the versions that were put since. Have the owners reseal those "
                  "secrets before you restore another node\n",
                  h->name);
    return 0;
}

/* This is the first use of the tokens, so a failure may mean that keys which the backup lacks are still missing. */
static int replace_identity(struct host *h, const char *from, struct err *err)
{
    CLEANUP(buf_done) struct buf places = {0};
    const int rc = host_keys_replace(h, "identity", err);
    if (rc == 0 || backup_places_read(h, from, &places, &(struct err){0}) != 0)
        return rc;

    if (backup_places_has(buf_view(&places), KEY_PLACE_SOFTHSM))
        return err_wrap(err, rc,
                        "this backup lacks the keys that were in SoftHSM. Copy that token from the old host, or "
                        "replace the node if it is lost");
    if (backup_places_has(buf_view(&places), KEY_PLACE_HSM))
        return err_wrap(err, rc,
                        "the HSM must hold the keys of the vendor's backup, and `token` in %s/tokend.yaml must name it",
                        h->etc.text);
    return rc;
}

static int put_token(struct host *h, const char *from, struct err *err)
{
    const struct roster_node listed = h->me.node;
    if (!host_has(h, "tokend.yaml")) /* the operator may have fixed an existing one since the last attempt */
        TRY(host_config_restore_token(h, from, err));

    struct host_token token;
    TRY(host_config_read_token(h, h->etc.text, &token, err));
    if (token.softhsm.text[0] != '\0')
        TRY(put_softhsm(h, from, token.softhsm.text, err));
    TRY(put_pin(h, path_in(from, "pin"), token.pin.text, err));
    TRY(put_pin(h, path_in(from, "log-pin"), token.log_pin.text, err));

    TRY(replace_identity(h, from, err));
    bool was_retired = !bytes_equal(BYTES_OF(listed.mirror.public), BYTES_OF(h->me.node.mirror.public));
    if (was_retired)
        TRY(host_keys_replace(h, "mirror", err));

    /* A restore from an older backup may have dropped these keys from the roster, although shares depend on them. */
    host_keys_add_next(h);
    if (roster_attestation_is_new(&listed, &h->me.node)) /* it is about other keys */
        memset(&h->me.node.attestation, 0, sizeof(h->me.node.attestation));
    return check_token_keys(h, from, &listed, err);
}

/* A configuration server has no log. It keeps its key, by which workloads know it. */
static int put_server_key(struct host *h, const char *from, struct err *err)
{
    if (!roster_entry_has_identity(&h->me.node, path_in(from, "identity.pem").text))
        return host_keys_replace(h, "identity", err);
    TRY(user_copy_secret(USER_SELF, path_in(from, "identity.key").text, &h->node_user, h->identity_key.text, err));
    return path_copy(path_in(from, "identity.pem").text, h->identity.text, err);
}

/* An existing directory is kept, because it may be newer than the backup. */
static int put_documents(struct host *h, const char *from, struct err *err)
{
    const struct path unpacked = path_in(h->etc.text, "documents.new");
    TRY(restore_unpack_documents(from, unpacked.text, err));
    if (rename(unpacked.text, h->documents.text) != 0)
        file_remove_tree(unpacked.text);

    if (host_network_is_used(h))
        return host_network_take(h, err);
    return host_import_documents(h, err);
}

/* The backup's documents say where the other nodes are, and which root the node pins. */
static int fetch_documents(struct host *h, const char *from, struct err *err)
{
    h->given = path_in(h->etc.text, HOST_FETCHED);
    file_remove_tree(h->given.text);
    TRY(restore_unpack_documents(from, h->given.text, err));

    int rc = host_network_fetch(h, err);
    if (rc != 0)
        return err_wrap(err, rc,
                        "restore needs a current INVITATION, which `enfilade invite` prints, or the current "
                        "--documents. Only if a majority of the nodes is lost, use `enfilade network restore`");
    return 0;
}

static int put_status_key(const struct host *h, const char *from, struct err *err)
{
    if (!path_exists(from, "status.pem") || host_has(h, HOST_STATUS_KEY))
        return 0;

    if (host_keys_was_removed(h, path_in(from, "status.pem").text)) {
        (void)fprintf(stderr,
                      "enfilade: warning: the network has removed the status key in this backup, so it is not "
                      "restored. To run a signer here, give %s a new key once it serves, and name its present address "
                      "(manual: guides/planning.md, The signer)\n",
                      h->name);
        return 0;
    }

    TRY(user_make_directory(USER_SELF, path_in(h->etc.text, HOST_KEYS).text, 0700, err));
    return user_copy_secret(USER_SELF, path_in(from, "status.pem").text, USER_SELF,
                            path_in(h->etc.text, HOST_STATUS_KEY).text, err);
}

/* tokend continues only a record that lacks no use, which is that of a move. Any other one is kept under another name,
 * and tokend begins a new one, whose first line says since when it counts. */
static int put_counts(const struct host *h, const char *from, bool is_move, struct err *err)
{
    const struct path archive = path_in(from, "counts.tar");
    const char *vault = h->vault.text;
    const struct user_command extract = {
        .words = {"tar", "--extract", "--file=-", "--no-same-owner", "--backup=numbered", COUNTS_FILE},
        .directory = vault,
        .in = archive.text};
    const struct user_command set_aside = {.words = {"mv", "--backup=numbered", COUNTS_FILE, COUNTS_FILE ".old"},
                                           .directory = vault};
    const struct user_command sync = {.words = {"sync", "--file-system", vault}};

    const bool is_saved = path_exists(from, "counts.tar");
    if (!is_saved && !path_exists(vault, COUNTS_FILE))
        return 0;

    if (is_saved)
        TRY(user_run(&h->token_user, &extract, err));
    if (!is_saved || !is_move)
        TRY(user_run(&h->token_user, &set_aside, err));
    return user_run(&h->token_user, &sync, err);
}

int restore_files(struct host *h, const char *from, bool with_store, struct err *err)
{
    node_command_progress(h->command, "restoring %s %s its store", h->name, with_store ? "with" : "without");
    TRY(path_copy(path_in(from, BACKUP_SUMS).text, path_in(h->etc.text, HOST_RESTORED).text, err));

    if (path_exists(from, HOST_LOCAL_NAMES))
        TRY(file_write(path_in(h->etc.text, HOST_LOCAL_NAMES).text, bytes_str(""), 0644, err));
    TRY(put_documents(h, from, err));
    TRY(host_keys_prepare(h, err));
    TRY(put_status_key(h, from, err));
    if (with_store)
        TRY(unpack(&h->node_user, path_in(from, BACKUP_STORE), h->state.text, "go=", err));

    if (!h->is_hsm && !path_exists(from, BACKUP_STORE)) /* a server keeps its keys, but a move is no backup of them */
        backup_marks_set_keys(h, from, BYTES_NONE);
    if (!h->is_hsm)
        return put_server_key(h, from, err);

    if (!with_store) /* a move has the present keys */
        (void)fprintf(
            stderr,
            "enfilade: warning: signing keys that %s got after this backup are lost, unless an HSM or another "
            "backup has them. Keep all its backups until `enfilade network status` names no missing key\n",
            h->name);
    TRY(put_counts(h, from, with_store, err));
    TRY(put_token(h, from, err));
    return host_tpm_check_delete(h, err);
}

static int put_node(struct host *h, const char *from, struct err *err)
{
    TRY(host_config_identify(h, path_in(from, "node.yaml").text, err));
    if (host_network_is_used(h))
        TRY(fetch_documents(h, from, err));

    bool has_store = false;
    TRY(check_network(h, from, &has_store, err));
    return restore_files(h, from, has_store, err);
}

/* An earlier run restored everything. Only the addresses may differ this time. */
static int resume(struct host *h, struct err *err)
{
    TRY(host_config_read(h, "node.yaml", err));
    TRY(host_network_import(h, err));
    TRY(host_read_entry(h, err));
    return roster_entry_apply_options(&h->me, h->command, err);
}

int restore_check_backup(const struct host *h, const char *from, struct err *err)
{
    TRY(host_config_check_here(h, err));
    TRY(host_config_check_listen(h->command, err));
    TRY(check_backup(from, err));
    if (is_begun(h, from))
        return 0;
    return check_empty(h, err);
}

/* What was unpacked is deleted before the command waits for the node's admission. */
static int restore_from_backup(struct host *h, struct err *err)
{
    CLEANUP(backup_file_close) struct backup_file backup = {.cleaner = 0};
    TRY(backup_file_open(&backup, h->command->word, h->command->identity, err));

    const char *from = backup.directory.text;
    bool is_in_place = host_has(h, "node.yaml");
    if (h->command->documents == NULL && h->command->invitation == NULL && !path_exists(from, BACKUP_CONNECTED))
        return err_set(
            err, ERR_USAGE,
            "restore needs the current --documents or an INVITATION, because a backup lacks later revocations");

    h->is_connected = h->is_connected || h->command->invitation != NULL || path_exists(from, BACKUP_CONNECTED);
    TRY(restore_check_backup(h, from, err));

    if (is_in_place)
        TRY(resume(h, err));
    else
        TRY(put_node(h, from, err));

    /* The configuration is written last, because the node can start once it exists. */
    TRY(host_save_entry(h, err));
    return host_config_write(h, is_in_place ? h->etc.text : from, err);
}

static int restore_node(struct host *h, struct err *err)
{
    TRY(restore_from_backup(h, err));
    h->is_restored = true;
    post_quantum_check_token(h);

    if (host_network_is_used(h))
        TRY(host_config_write_operator(h, err));
    TRY(start_when_admitted(h, err));
    return host_tpm_check_test(h, err);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct node_command *o = arguments;
    o->invitation = operands.at[1];
    return host_command_run(o, operands, err);
}

static const struct command_option options[] = {
    HOST_IDENTITY_ROW,
    HOST_ADDRESS_ROWS,
    HOST_GOSSIP_ROW,
    HOST_LABEL_ROWS,
    OPTION_LIST(struct node_command, down, "down", "NAME",
                "Do not contact this node, which you know is down. Can be repeated."),
    OPTION_FLAG(struct node_command, was_removed, "removed",
                "Bring back a node that was removed. Run `enfilade plan --lift-revocation` first."),
    OPTION_FLAG(struct node_command, lose_log, "lose-log",
                "For a node without mirrors: accept that its log starts over."),
    HOST_ADMISSION_ROWS,
    HOST_ROWS,
};

const struct command command_node_restore = {
    .operands = "FILE|DIR [INVITATION]",
    .operands_min = 1,
    .operands_max = 2,
    HOST_COMMAND(options),
    .description =
        "The node keeps its name and its shares. An HSM node gets a new identity key, which locks out every other copy "
        "of it. A configuration server keeps its key, so erase its old host.\n\n"
        "A node that joined with an invitation asks up to four nodes in its backup for the current documents, and "
        "continues "
        "like `node join`. It needs an INVITATION only if none of those answers. Any other node needs --documents.\n\n"
        "The HSM must allow key generation, and the old address must not answer. A backup has no store, so every "
        "mirror must be up to return the log. The node gets its names back from them, and counts each lost grant "
        "against "
        "every quota. The store from `node move` can be used only until a restore of it has been admitted.",
    .example = "enfilade node restore keys.age --identity /dev/shm/backup.key --address 10.0.0.21:7600",
    HOST_DEFAULTS(.on_host = restore_node, .access = HOST_CREATE),
    .run = run,
};
