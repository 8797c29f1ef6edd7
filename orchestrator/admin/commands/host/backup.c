/* backup: `node backup` and `node move` save everything that another host needs to become this node.
 *
 * Only a move includes the store and tokend's counts, because any other copy of them is outdated by the next release.
 */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/prefix.h"
#include "orchestrator/admin/change/backup_check.h"
#include "orchestrator/admin/commands/host/backup_drill.h"
#include "orchestrator/admin/commands/host/backup_file.h"
#include "orchestrator/admin/commands/host/backup_marks.h"
#include "orchestrator/admin/commands/host/backup_names.h"
#include "orchestrator/admin/commands/host/backup_places.h"
#include "orchestrator/admin/commands/host/backup_save.h"
#include "orchestrator/admin/commands/host/backup_storage.h"
#include "orchestrator/admin/commands/host/data_import.h"
#include "orchestrator/admin/commands/host/data_save.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/commands/host/host_units.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/json.h"
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define IF_COPIED "If another tool copies that directory off the host, first add its absolute path as a line to %s"

static void warn_of_vendor_keys(const struct host *h, struct bytes places)
{
    if (backup_places_has(places, KEY_PLACE_HSM))
        (void)fprintf(stderr,
                      "enfilade: warning: this backup holds none of the keys in the HSM of %s; back them up with the "
                      "vendor's tool, into a new backup that replaces no earlier one. `enfilade node backup --check` "
                      "names them\n",
                      h->name);
}

static void add_counts(const void *arg, struct json *j)
{
    const struct data_saved *saved = arg;
    json_number(j, "envelopes", saved->envelope_count);
    json_number(j, "large_values", saved->payload_count);
    json_number(j, "files_written", saved->written_count);
    json_number(j, "files_repaired", saved->repaired_count);
    json_number(j, "files_deleted", saved->deleted_count);
}

static int save_data_only(struct host *h, const char *to, struct data_saved *ret, struct err *err)
{
    TRY(file_make_folder(h->command->word, 0777, err));
    TRY(host_read_documents(h, err));
    TRY(data_save(h, "node.yaml", to, ret, err));
    if (ret->incomplete.code != 0)
        return err_set(err, ERR_UNAVAILABLE, "%s may lack secrets: %.700s. Run this command again later", to,
                       ret->incomplete.text);
    return 0;
}

static int backup_data_only(struct host *h, struct err *err)
{
    const struct path to = path_in(h->command->word, h->name);
    struct data_saved saved = {.envelope_count = 0};
    const int rc = save_data_only(h, to.text, &saved, err);
    if (saved.repaired_count > 0)
        (void)fprintf(stderr, "enfilade: warning: damaged files in %s were replaced: %zu; check that storage\n",
                      to.text, saved.repaired_count);

    /* Such a copy says nothing about the backup that the timer keeps elsewhere. */
    const char *loss = backup_storage_find_loss(h, BACKUP_OF_DATA, to.text);
    if (loss == NULL)
        backup_marks_set_data(h, rc == 0, rc != 0 || saved.lost_payload.code != 0);
    TRY(rc);

    if (loss != NULL)
        return err_set(err, ERR_CONFIG,
                       "the data was saved in %s, but that does not count as a backup, because it would be lost %s. "
                       "Mount other storage at %s, and run this command again. " IF_COPIED,
                       to.text, loss, h->command->word, path_in(h->etc.text, BACKUP_STORAGE_COPIED).text);
    if (saved.lost_payload.code != 0)
        return err_set(err, ERR_UNAVAILABLE,
                       "the other data was saved, but %.700s. `enfilade network status` names the remedy",
                       saved.lost_payload.text);

    const struct node_command_result result = {
        .node = h->name, .state = "saved", .file = to.text, .add_json = add_counts, .arg = &saved};
    return node_command_finish(
        h->command, result, err,
        "run this regularly; the backup has %zu version%s of secrets and %zu large values, and %zu files "
        "were new",
        saved.envelope_count, description_plural(saved.envelope_count), saved.payload_count, saved.written_count);
}

static void add_import_counts(const void *arg, struct json *j)
{
    const struct data_imported *imported = arg;
    json_number(j, "versions_returned", imported->returned_count);
    json_number(j, "files_skipped", imported->skipped_count);
}

static int backup_import(struct host *h, struct err *err)
{
    struct data_imported imported;
    TRY(host_config_read(h, "node.yaml", err));
    TRY(host_read_documents(h, err));

    CLEANUP(backup_file_close) struct backup_file from = {.cleaner = 0};
    TRY(backup_file_open(&from, h->command->word, h->command->identity, err));
    TRY(backup_check_require(from.directory.text, BACKUP_FOR_IMPORT, h->command->allow_incomplete, err));
    TRY(data_import(h, from.directory.text, &imported, err));
    if (imported.envelope_count == 0)
        return err_set(err, ERR_NOT_FOUND, "%s has no envelope that %s accepts: name the directory of its backups",
                       h->command->word, h->name);

    const struct node_command_result result = {
        .node = h->name, .state = "imported", .add_json = add_import_counts, .arg = &imported};
    const char *next = "see `enfilade network status`. A version that was removed stays so until its owner runs "
                       "`enfilade secret restore`";
    if (imported.returned_count == 0)
        next = "nothing came back. If a secret is still missing, import an older backup, such as one of a node's keys, "
               "or have its owner store a new value with `enfilade secret put`";
    return node_command_finish(h->command, result, err, "%s; versions that came back: %zu; skipped files: %zu", next,
                               imported.returned_count, imported.skipped_count);
}

/* A running tokend still has keys whose files were lost, so only a new process shows what a backup would hold. */
static int check_token_files(const struct host *h, struct buf *ret_places, struct err *err)
{
    bool is_loaded = false;
    TRY(backup_places_find(h, ret_places, &is_loaded, err));
    if (!is_loaded && backup_places_has(buf_view(ret_places), KEY_PLACE_CONFIGURED))
        return err_set(err, ERR_KEYS,
                       "nothing was saved, because the keys of %s cannot be loaded from its token. Keep your earlier "
                       "backup, and restore the node from it if the keys are lost",
                       h->name);
    return 0;
}

/* ---- the keys */

/* Where a backup is put together. With --plaintext, that is the directory that the user has named. */
struct target {
    const char *name; /* for messages */
    const char *keys, *large;
    struct backup_file file;
};

static void target_close(struct target *t)
{
    backup_file_close(&t->file);
}

static bool goes_to_output(const struct node_command *o)
{
    return str_equal(o->word, BACKUP_FILE_OUTPUT);
}

static int target_open(const struct host *h, struct target *t, struct err *err)
{
    const struct node_command *o = h->command;
    t->name = goes_to_output(o) ? "standard output" : o->word;
    t->keys = o->is_plaintext ? o->word : t->file.directory.text;
    t->large = o->is_plaintext ? o->word : t->file.disk.text;
    if (o->is_plaintext)
        TRY(backup_save_begin(o->word, err));
    else
        TRY(backup_file_create(&t->file, &o->recipients, o->word, err));

    node_command_progress(o, "copying %s to %s", h->name, t->name);
    return 0;
}

static int target_finish(const struct host *h, const struct target *t, struct err *err)
{
    if (!h->command->is_plaintext)
        TRY(backup_file_link(&t->file, err));
    return backup_save_finish(t->keys, err);
}

/* *ret_missing says what the backup lacks. */
static int save_keys(struct host *h, struct bytes places, const struct target *t, struct err *ret_missing,
                     struct err *err)
{
    if (h->is_connected) /* a restore finds the other nodes by the roster in the backup */
        TRY(host_network_import(h, err));
    TRY(backup_save_node(h, "node.yaml", places, t->keys, t->large, ret_missing, err));
    if (goes_to_output(h->command) && backup_file_is_stream(&t->file))
        TRY(file_write(path_in(t->keys, BACKUP_STREAMED).text, BYTES_NONE, 0600, err));
    TRY(target_finish(h, t, err));

    warn_of_vendor_keys(h, places);
    if (h->is_hsm && backup_drill_print_faults(h->command, t->keys) && ret_missing->code == 0)
        (void)err_set(ret_missing, ERR_INTEGRITY, "it lacks what is named above");
    return 0;
}

static int report_keys(const struct host *h, const char *to, const struct err *missing, const char *next,
                       struct err *err)
{
    if (missing->code != 0)
        return err_set(err, missing->code,
                       "the node's present keys were saved in %s, but %.600s. Keep it and all earlier backups",
                       goes_to_output(h->command) ? "this command's output" : to, missing->text);
    return node_command_finish(h->command, (struct node_command_result){.node = h->name, .state = "saved", .file = to},
                               err, "%s", next);
}

/* Nothing shows here whether the other end has stored it. */
static int write_to_output(const struct host *h, const struct target *t, const struct err *missing, struct err *err)
{
    TRY(backup_file_write(&t->file, &h->command->recipients, BACKUP_FILE_OUTPUT, NULL, err));

    const char *next = "keep the output off this host. Status counts it once `enfilade node backup --check` has passed "
                       "here on a copy";
    if (!backup_file_is_stream(&t->file))
        next = "standard output was not a pipe, so status counts the backup only once `enfilade node backup --check` "
               "has passed here on a copy on other storage";
    return report_keys(h, BACKUP_FILE_OUTPUT, missing, next, err);
}

static int write_to_file(const struct host *h, struct bytes places, const struct target *t, const struct err *missing,
                         struct err *err)
{
    /* The earlier file may have the only copy of what this one lacks. Whoever collects that file does not get this one,
     * so status does not count it. */
    const char *to = h->command->word;
    char beside[PATH_MAX + 32];
    (void)snprintf(beside, sizeof(beside), "%s.%" PRIu64, to, now_ms());
    if (missing->code != 0 && path_is_file(to)) {
        TRY(backup_file_write(&t->file, &h->command->recipients, beside, NULL, err));
        const int rc = report_keys(h, beside, missing, NULL, err);
        return err_wrap(err, rc, "%s was not replaced, so status counts no new backup until you name a new file", to);
    }

    /* One operator may take the files of two nodes to the same USB stick, under the same name. */
    const bool is_foreign = backup_marks_is_foreign(h, to);
    TRY(backup_file_write(&t->file, &h->command->recipients, to, is_foreign ? beside : NULL, err));
    backup_marks_set_file(h, to);

    struct description next = {"keep the file off this host"};
    const char *loss = backup_storage_find_loss(h, BACKUP_OF_KEYS, to);
    if (loss == NULL)
        backup_marks_set_keys(h, t->keys, places);
    else
        description_add(&next, ". ",
                        "Status does not count it, because it would be lost %s. Run this command again with a file on "
                        "other storage, or through ssh (manual: Back up). " IF_COPIED,
                        loss, path_in(h->etc.text, BACKUP_STORAGE_COPIED).text);

    if (is_foreign)
        description_add(&next, ". ", "The file that had this name may be another node's backup, so it is kept as %s",
                        beside);
    return report_keys(h, to, missing, next.text, err);
}

static int backup_run(struct host *h, struct err *err)
{
    TRY(host_config_read(h, "node.yaml", err));
    if (h->command->is_data_only)
        return backup_data_only(h, err);

    CLEANUP(buf_done) struct buf places = {0};
    if (h->is_hsm)
        TRY(check_token_files(h, &places, err));

    CLEANUP(target_close) struct target t = {};
    struct err missing = {};
    TRY(target_open(h, &t, err));
    TRY(save_keys(h, buf_view(&places), &t, &missing, err));

    if (h->command->is_plaintext)
        return report_keys(h, t.keys, &missing,
                           "the directory holds the node's secrets, so move it to encrypted storage that outlives this "
                           "host. Status counts it once `enfilade node backup --check` has passed on it there, with "
                           "that storage mounted on this host",
                           err);
    if (goes_to_output(h->command))
        return write_to_output(h, &t, &missing, err);
    return write_to_file(h, buf_view(&places), &t, &missing, err);
}

/* ---- the move */

/* Without node.yaml the node cannot start here again, so the saved store has the log's last entry. */
static int disable_node(const struct host *h, struct err *err)
{
    const struct path config = path_in(h->etc.text, "node.yaml");
    if (rename(config.text, path_in(h->etc.text, HOST_MOVED).text) != 0 && errno != ENOENT)
        return file_fault(config.text, errno, "renamed", err);
    return file_sync_folder(config.text, err);
}

/* The node is disabled before its copy is complete, so that two copies can never start. */
static int complete_move(const struct host *h, const struct target *t, struct err *err)
{
    TRY(disable_node(h, err));

    int rc = target_finish(h, t, err);
    if (rc == 0 && !h->command->is_plaintext)
        rc = backup_file_write(&t->file, &h->command->recipients, h->command->word, NULL, err);
    return rc == 0 ? 0
                   : err_wrap(err, rc, "the node can no longer start here, so repeat this command until it succeeds");
}

static int backup_move(struct host *h, struct err *err)
{
    const struct node_command *o = h->command;
    const char *config = host_has(h, HOST_MOVED) ? HOST_MOVED : "node.yaml";
    TRY(host_config_read(h, config, err));

    /* A move is erased after its restore, so it must not take the place of a backup. */
    if (!o->is_plaintext && !goes_to_output(o) && access(o->word, F_OK) == 0)
        return err_set(err, ERR_USAGE, "%s exists: name a new file", o->word);

    CLEANUP(buf_done) struct buf places = {0};
    if (h->is_hsm) /* the HSM may be on its way to the new host already */
        TRY(backup_places_find(h, &places, &(bool){false}, err));

    CLEANUP(target_close) struct target t = {};
    TRY(target_open(h, &t, err));
    if (h->is_connected && !host_has(h, HOST_MOVED))
        TRY(host_network_import(h, err));

    struct err missing = {}; /* The store has the data too. */
    TRY(host_units_stop_all(h, err));
    TRY(backup_save_node(h, config, buf_view(&places), t.keys, t.large, &missing, err));
    TRY(backup_save_store(h, t.keys, t.large, err));
    TRY(complete_move(h, &t, err));

    warn_of_vendor_keys(h, buf_view(&places));
    return node_command_finish(
        o, (struct node_command_result){.node = h->name, .state = "moved", .file = o->word}, err,
        "copy %s to the new host and run `enfilade node restore` there; erase this host once the "
        "new one serves",
        o->is_plaintext ? "the directory, which holds the node's secrets," : "the file");
}

/* ---- the commands */

static int check(const struct node_command *o, const char *path, struct err *err)
{
    /* The result would be taken for that of the encrypted files in the directory. */
    if (o->identity != NULL && path_is_directory(path))
        return err_set(err, ERR_USAGE,
                       "%s is a directory. Give --identity with the name of one encrypted file, or omit it to check "
                       "the backups that are not encrypted",
                       path);

    CLEANUP(backup_file_close) struct backup_file from = {.cleaner = 0};
    TRY(backup_file_open(&from, path, o->identity, err));
    return backup_drill(o, path, from.directory.text, err);
}

/* Every command that copies a node's keys starts here. `alternative` ends the error for a missing option. */
static int run_with_keys(struct node_command *o, struct operands operands, const char *alternative, struct err *err)
{
    const char *to = operands.at[0], *suffix = strrchr(to, '.');
    const bool looks_encrypted = suffix != NULL && str_equal(suffix, ".age");
    if (o->recipients.count == 0 && !o->is_plaintext)
        return err_set(
            err, ERR_USAGE,
            "nothing was saved, because the node's keys would not be encrypted. Add --recipient with the public "
            "key that `age-keygen -o backup.key` prints on your own machine. Add --plaintext instead only if "
            "another tool will encrypt the directory%s",
            alternative);
    if (o->is_plaintext && (o->recipients.count > 0 || looks_encrypted || str_equal(to, BACKUP_FILE_OUTPUT)))
        return err_set(
            err, ERR_USAGE,
            "--plaintext writes a directory that is not encrypted. For an encrypted file or standard output, "
            "give only --recipient");

    /* age would repeat a private key in its error. */
    for (size_t i = 0; i < o->recipients.count; i++)
        if (!str_starts_with(o->recipients.at[i], "age1") && !str_starts_with(o->recipients.at[i], "ssh-"))
            return err_set(err, ERR_USAGE, "--recipient must be a public key, which `age-keygen -y backup.key` prints");
    return host_command_run(o, operands, err);
}

static int run_backup(void *arguments, struct operands operands, struct err *err)
{
    struct node_command *o = arguments;
    if (o->checks && o->is_data_only)
        return err_set(err, ERR_USAGE, "--check recognises both kinds of backup, so omit --data-only");
    if ((o->recipients.count > 0 || o->is_plaintext) && (o->checks || o->is_data_only))
        return err_set(err, ERR_USAGE, "%s is only for saving the keys, so omit it",
                       o->is_plaintext ? "--plaintext" : "--recipient");
    if (o->identity != NULL && !o->checks)
        return err_set(err, ERR_USAGE, "--identity needs --check. To save the keys, give --recipient");
    if ((o->checks || o->is_data_only) && str_equal(operands.at[0], BACKUP_FILE_OUTPUT))
        return err_set(err, ERR_USAGE, "%s cannot use a stream, so name %s", o->checks ? "--check" : "--data-only",
                       o->checks ? "a file or a directory" : "a directory");

    if (o->checks)
        return check(o, operands.at[0], err);
    if (o->is_data_only)
        return host_command_run(o, operands, err);
    return run_with_keys(o, operands, ". To save only the data, add --data-only", err);
}

static int run_move(void *arguments, struct operands operands, struct err *err)
{
    return run_with_keys(arguments, operands, "", err);
}

#define KEYS_ROWS                                                                                                      \
    OPTION_LIST(struct node_command, recipients, "recipient", "KEY",                                                   \
                "Encrypt FILE to this public key of age. Can be repeated."),                                           \
        OPTION_FLAG(struct node_command, is_plaintext, "plaintext",                                                    \
                    "Write the keys and the PIN without encryption, into the new directory DIR.")

static const struct command_option backup_options[] = {
    KEYS_ROWS,
    OPTION_FLAG(struct node_command, is_data_only, "data-only",
                "Save only the data, and no key or PIN, in DIR/NAME. DIR may be shared with other nodes. Each run adds "
                "what is new, and repairs what is damaged. The exit code is 4 if the backup may lack something: "
                "if the node's store is damaged, cannot be written or lacks what the other nodes have, or if no "
                "majority of them answers. Such a run deletes nothing. The exit code is 2 if DIR would be "
                "lost with the host. The backup is then written, but does not count."),
    OPTION_FLAG(struct node_command, checks, "check",
                "Save nothing, and check a backup of any form, or a directory of backups. This works on any machine, "
                "without root or a network. It counts the secrets that would come back if all nodes had their keys, "
                "and names the others. A signing key that a node's key backup lacks does not count. Saved keys are "
                "compared with the node's present ones, as far as this machine knows them, and on the node's host so "
                "is the PIN. There, status then counts a backup of the present keys that has passed, if it went to a "
                "pipe or would not be lost with the host. A data backup "
                "that is older than a day gets a notice. It names each key that only the HSM vendor's backup can have. "
                "The exit code is 5 if the keys are outdated, if one in SoftHSM was not saved, if no backup in DIR has "
                "an intact copy of some file, or if the last run failed and no other backup is recent."),
    HOST_IDENTITY_ROW,
    HOST_ROWS,
};

const struct command command_node_backup = {
    .operands = "FILE|-|DIR",
    .operands_min = 1,
    .operands_max = 1,
    HOST_COMMAND(backup_options),
    .description =
        "The backup has the configuration, the PIN, SoftHSM's tokens and the network's data, which is all documents, "
        "envelopes, large values and collateral. It does not include the log, which the mirrors have. The node keeps "
        "running. The command saves nothing if SoftHSM's files lack a key, or are not where softhsm_conf in "
        "tokend.yaml says.\n\n"
        "The keys need --recipient or --plaintext. FILE is a tar archive that age has encrypted. Meanwhile the "
        "keys are in /dev/shm, and the data is in $TMPDIR or /var/tmp. A backup that lacks data or a signing key "
        "ends with an error. It is still written, but beside an earlier FILE and not over it. An earlier FILE "
        "that this node has not written is renamed. With -, the archive goes to standard output, which must not "
        "be a terminal, and the result goes to standard error.\n\n"
        "Status counts a backup only if it would outlive the host. One in memory, or on the file system of the "
        "store or of the saved keys, counts only if /etc/enfilade/" BACKUP_STORAGE_COPIED " lists its directory "
        "or one above it on the same file system. Write there, as absolute paths on separate lines, the directories "
        "that another tool "
        "copies off the host. Standard output and a plaintext directory count only once --check has passed on "
        "them.\n\n"
        "The backup has the host's status key, if there is one. It lacks systemd drop-ins, and the module, settings "
        "and keys of any other HSM. With --data-only, what the nodes have deleted leaves DIR a week later.",
    .example = "enfilade node backup /mnt/stick/n1-keys.age --recipient age1...\n"
               "enfilade node backup --data-only /mnt/enfilade",
    HOST_DEFAULTS(.on_host = backup_run),
    .run = run_backup,
};

static const struct command_option move_options[] = {
    KEYS_ROWS,
    HOST_ROWS,
};

static const struct command_option import_options[] = {
    OPTION_FLAG(struct node_command, allow_incomplete, BACKUP_CHECK_OPTION,
                "Import a backup that lacks files, although the secrets that it names may get an older value."),
    HOST_IDENTITY_ROW,
    HOST_ROWS,
};

const struct command command_node_import = {
    .operands = "DIR|FILE",
    .operands_min = 1,
    .operands_max = 1,
    HOST_COMMAND(import_options),
    .description =
        "Give a backup of any form, or a directory of backups. The node verifies its secrets, large values and "
        "collateral, and the other nodes copy what they lack from it. An import never undoes a removal or replaces a "
        "newer version. Versions whose recovery window has passed return as removed, unless they were destroyed. It "
        "takes no root, roster or policy that is newer than the node's, and nothing from a restore that this network "
        "has not been through. It names each version that the node lacked, and each file that it refuses.",
    .example = "enfilade node import /mnt/enfilade",
    HOST_DEFAULTS(.on_host = backup_import),
    .run = host_command_run,
};

const struct command command_node_move = {
    .operands = "FILE|-|DIR",
    .operands_min = 1,
    .operands_max = 1,
    HOST_COMMAND(move_options),
    .description =
        "It needs --recipient or --plaintext, and FILE or DIR must be new. With -, the encrypted file goes to "
        "standard output. Meanwhile the keys are in /dev/shm, and the data and the store are in $TMPDIR or "
        "/var/tmp. Pass the result to `enfilade node restore` on the new host.",
    .example = "enfilade node move /root/n1-moved.age --recipient age1...",
    HOST_DEFAULTS(.on_host = backup_move),
    .run = run_move,
};
