/* restore_host: changes the host's files in an order that lets the node start only in a consistent state.
 *
 * The node's old store is moved aside before the new roster arrives. The file DATA_EXPORT_RESTORE_FILE then makes the
 * node continue its log after a gap, and serve nobody until the backups are imported. */
#include "orchestrator/admin/commands/host/restore_host.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/documents/data_export.h"
#include "orchestrator/admin/change/restore_merge.h"
#include "orchestrator/admin/commands/host/data_import.h"
#include "orchestrator/admin/commands/host/data_save.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/commands/host/host_units.h"
#include "orchestrator/admin/commands/host/restore_node.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_tpm_check.h"
#include "orchestrator/admin/join/fork_guard.h"
#include "orchestrator/admin/loader/backup_directory.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/client/join/join_request.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

static struct path named_for_node(const struct host *h, const char *backups, const char *suffix)
{
    char name[NAME_MAX_LEN + 16];
    (void)snprintf(name, sizeof(name), "%s%s", h->name, suffix);
    return path_in(backups, name);
}

/* Leaves the newest documents in h->given, from where the host reads and imports them. */
static int merge(struct host *h, const char *backups, struct err *err)
{
    h->given = path_in(h->etc.text, HOST_FETCHED);
    file_remove_tree(h->given.text);
    TRY(file_make_folder(h->given.text, 0700, err));

    struct restore_merged merged;
    const struct restore_merge request = {backups, h->documents.text, h->network, h->root_hash, h->given.text};
    int rc = restore_merge(&request, &merged, err);
    restore_merge_done(&merged);
    TRY(rc);

    return host_read_documents(h, err);
}

/* ---- before the change */

static int check_listed(const struct host *h, struct err *err)
{
    const struct roster_node *listed = roster_entry_current(h->loaded.shelf, h->name);
    if (listed == NULL)
        return err_set(err, ERR_USAGE, "the newest roster has no node %s, so it takes no part in the restore", h->name);
    return roster_entry_check_name(h->loaded.shelf, listed, err);
}

/* The documents and data in a backup with keys may be newer than all other backups. */
static int share_backup(const struct host *h, const char *backups, const char *keys, struct err *err)
{
    const struct path to = named_for_node(h, backups, ".restored");
    TRY(backup_directory_make(to.text, err));

    const struct path data = path_in(keys, BACKUP_DATA "/.");
    const struct user_command copy = {.words = {"cp", "-R", "--remove-destination", data.text, to.text}};
    if (path_is_directory(data.text))
        TRY(user_run(USER_SELF, &copy, err));
    return restore_unpack_documents(keys, to.text, err);
}

static int restore_lost_node(struct host *h, const char *backups, const char *keys, struct err *err)
{
    TRY(restore_check_backup(h, keys, err));
    TRY(host_config_identify(h, path_in(keys, "node.yaml").text, err));

    TRY(share_backup(h, backups, keys, err));
    TRY(merge(h, backups, err));
    TRY(check_listed(h, err));

    const struct roster_node *listed = roster_entry_current(h->loaded.shelf, h->name);
    TRY(fork_guard_check_down(h->command, listed, err));
    roster_entry_init(&h->me, listed);
    TRY(roster_entry_apply_options(&h->me, h->command, err));

    TRY(restore_files(h, keys, false, err));
    TRY(host_save_entry(h, err));
    return host_config_write(h, keys, err);
}

/* With a majority, restoring single nodes loses nothing, whereas this restore would end the logs. */
static int check_majority_is_lost(const struct host *h, struct err *err)
{
    const struct path config = path_in(h->etc.text, "operator.yaml");
    CLEANUP_POINTER(remote_close) struct remote *r = NULL;
    struct err why = {0};
    node_command_progress(h->command, "checking which nodes answer");
    bool has_majority =
        remote_login_open(&(struct remote_source){.config = config.text, .is_quiet = true}, &r, &why) == 0 &&
        remote_sync(r, &why) == 0;

    if (has_majority)
        return err_set(err, ERR_USAGE,
                       "nothing was changed, because a majority of the nodes works. Bring lost nodes back with "
                       "`enfilade node restore`, and lost secrets with `enfilade node import`");
    return 0;
}

/* Other nodes cannot be asked for large values, so an incomplete result is expected. */
static int share_store(const struct host *h, const char *backups, struct err *err)
{
    struct data_saved saved;
    if (!path_exists(h->state.text, "store"))
        return 0;
    return data_save(h, "node.yaml", named_for_node(h, backups, BACKUP_SURVIVOR_SUFFIX).text, &saved, err);
}

static void warn_of_history(const struct host *h)
{
    (void)fprintf(stderr,
                  "enfilade: warning: %s still knows who opened what, but the restore moves its store aside. If nobody "
                  "has saved that, interrupt this command and run `enfilade node start`, which may end with exit code "
                  "4. Then run "
                  "`enfilade audit report --count 100000 --out history.html` here, and repeat this command.\n",
                  h->name);
}

/* This is also how an interrupted restore continues. By then the other nodes may be serving, and the backups may have
 * the change's documents. */
static int stop_surviving_node(struct host *h, const char *backups, struct err *err)
{
    const bool has_begun = host_has(h, RESTORE_HOST_BEGUN);
    TRY(host_config_read(h, "node.yaml", err));
    TRY(host_config_check_listen(h->command, err));
    TRY(host_read_documents(h, err));

    if (!has_begun)
        TRY(check_majority_is_lost(h, err));
    TRY(host_units_stop_all(h, err));
    TRY(share_store(h, backups, err));

    if (!has_begun) {
        TRY(merge(h, backups, err));
        TRY(host_network_take(h, err));
    }

    TRY(check_listed(h, err));
    TRY(host_read_entry(h, err));
    if ((h->me.node.roles & NODE_HSM) != 0 && path_exists(h->state.text, "store"))
        warn_of_history(h);

    TRY(roster_entry_apply_options(&h->me, h->command, err));
    TRY(host_save_entry(h, err));
    return host_config_write(h, h->etc.text, err);
}

int restore_host_prepare(struct host *h, const char *backups, const char *keys, struct err *err)
{
    const bool has_node = host_has(h, "node.yaml");
    if (!has_node && keys == NULL)
        return err_set(err, ERR_USAGE, "this host has no node: give the backup with its keys as --keys");
    if (has_node && keys != NULL)
        TRY(restore_check_backup(h, keys, err));

    const bool is_unconnected =
        has_node ? !h->is_connected : path_exists(keys, BACKUP_SUMS) && !path_exists(keys, BACKUP_CONNECTED);
    if (is_unconnected)
        return err_set(err, ERR_USAGE, "this node has not joined with an invitation: use `enfilade node restore`");

    h->is_connected = true;
    if (has_node)
        TRY(stop_surviving_node(h, backups, err));
    else
        TRY(restore_lost_node(h, backups, keys, err));

    const struct path begun = path_in(h->etc.text, RESTORE_HOST_BEGUN);
    if (!path_is_file(begun.text))
        TRY(backup_directory_write_time(begun.text, now_ms(), err));

    CLEANUP(buf_done) struct buf entry = {0};
    TRY(join_request_of_node(&h->me.node, h->network, &entry, err));
    return backup_directory_write(named_for_node(h, backups, RESTORE_ENTRY_SUFFIX).text, buf_view(&entry), err);
}

/* ---- after the change */

static bool has_root(const struct shelf *s, const struct change *c)
{
    return shelf_find_hash(s, DOCUMENT_ROOT, c->documents[CHANGE_RESTORE_ROOT].next->hash) != NULL;
}

bool restore_host_has_applied(const struct host *h, const struct change *c)
{
    return has_root(h->loaded.shelf, c);
}

int restore_host_check(const struct host *h, const struct change *c, struct err *err)
{
    const uint64_t begun_ms = backup_directory_read_time(path_in(h->etc.text, RESTORE_HOST_BEGUN).text);
    const struct document *root = shelf_root(h->loaded.shelf);
    if (c->created_ms + CLOCK_SKEW_MS < begun_ms || c->documents[CHANGE_RESTORE_ROOT].next->version <= root->version)
        return err_set(err, ERR_STALE, "the change is that of an earlier restore: have it planned again");

    if (!roster_entry_is_listed(roster_find(c->documents[CHANGE_RESTORE_ROSTER].next, bytes_str(h->name)), &h->me.node))
        return err_set(err, ERR_STALE, "the change lacks this entry of %s: have it planned again", h->name);
    return 0;
}

static int add_note(const struct host *h, struct bytes note, struct err *err)
{
    uint8_t hash[HASH_LEN];
    char hex[2 * HASH_LEN + 1], name[sizeof(hex) + 8];
    sha256(note, hash);
    hex_encode(BYTES_OF(hash), hex);
    (void)snprintf(name, sizeof(name), "%s.note", hex);
    return file_write(path_in(h->given.text, name).text, note, 0644, err);
}

/* The change's own signatures prove nothing, because nothing pins its base. The host's root decides. */
static int read_change(struct host *h, const char *backups, const struct change_signatures *s, struct err *err)
{
    const struct change *c = s->change;
    TRY(merge(h, backups, err));

    for (size_t i = 0; i < c->base_note_count; i++)
        TRY(add_note(h, c->base_notes[i], err));
    for (size_t i = 0; i < c->document_count; i++) {
        CLEANUP(buf_done) struct buf note = {0};
        TRY(change_signatures_note(s, &c->documents[i], &note, err));
        TRY(add_note(h, buf_view(&note), err));
    }

    TRY(host_read_documents(h, err));
    bool is_accepted = has_root(h->loaded.shelf, c);
    for (size_t i = 0; is_accepted && i < c->document_count; i++) {
        const struct document *held = shelf_find(h->loaded.shelf, c->documents[i].next->type, BYTES_NONE);
        is_accepted = held != NULL && held->version >= c->documents[i].next->version;
    }
    if (!is_accepted)
        return err_set(err, ERR_SIGNATURE, "the change does not follow from the root that %s pins: %.600s", h->name,
                       h->loaded.skipped.text);
    return 0;
}

struct new_store {
    const char *state;
    uint64_t floor;
};

/* The old store keeps the entries before the gap. A store next to a file with this floor is already the new one. */
static int replace_store(void *arg, struct err *err)
{
    const struct new_store *n = arg;
    const struct path store = path_in(n->state, "store"), file = path_in(n->state, DATA_EXPORT_RESTORE_FILE);
    char floor[24], name[64];
    (void)snprintf(floor, sizeof(floor), "%" PRIu64, n->floor);
    (void)snprintf(name, sizeof(name), "before-restore-%s", floor);
    const struct path aside = path_in(n->state, name);

    if (path_is_directory(store.text) && !path_exists(aside.text, "store")) {
        TRY(file_make_folder(aside.text, 0700, err));
        if (rename(store.text, path_in(aside.text, "store").text) != 0)
            return file_fault(store.text, errno, "renamed", err);
    }

    return file_write(file.text, bytes_str(floor), 0600, err);
}

static int end_import(void *state, struct err *err)
{
    const struct path file = path_in(state, DATA_EXPORT_RESTORE_FILE);
    if (unlink(file.text) != 0 && errno != ENOENT)
        return file_fault(file.text, errno, "deleted", err);
    return file_sync_folder(file.text, err);
}

/* A survivor's tokend may have seen documents that the restored network lacks. */
static int forget_tpm_list(const struct host *h, struct err *err)
{
    struct host_tpm_check check;
    TRY(host_tpm_check_locate(h, &check, err));
    return host_tpm_list_request(&check, TPM_REQUEST_RESTORE, err);
}

int restore_host_apply(struct host *h, const char *backups, const struct change_signatures *s, struct err *err)
{
    struct new_store store = {h->state.text, s->change->documents[CHANGE_RESTORE_ROOT].next->version};
    h->given.text[0] = '\0';
    TRY(host_read_documents(h, err));
    const bool has_new_store = restore_host_has_applied(h, s->change);
    TRY(read_change(h, backups, s, err));

    if (!has_new_store)
        TRY(user_call(&h->node_user, replace_store, &store, err));
    TRY(host_network_take(h, err));
    if (h->is_hsm)
        TRY(forget_tpm_list(h, err));

    TRY(host_config_write_operator(h, err));
    TRY(host_units_start(h, false, err));
    (void)unlink(path_in(h->etc.text, HOST_PENDING).text);

    struct data_imported imported;
    node_command_progress(h->command, "importing the backups in %s", backups);
    TRY(data_import(h, backups, &imported, err));
    if (imported.envelope_count == 0)
        (void)fprintf(stderr, "enfilade: warning: the backups in %s hold no secret\n", backups);
    return user_call(&h->node_user, end_import, h->state.text, err);
}

void restore_host_finish(const struct host *h, const char *backups)
{
    (void)unlink(named_for_node(h, backups, RESTORE_ENTRY_SUFFIX).text);
    file_remove_tree(named_for_node(h, backups, ".restored").text);
    (void)unlink(path_in(h->etc.text, RESTORE_HOST_BEGUN).text);
}
