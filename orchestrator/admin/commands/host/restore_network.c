/* restore_network: `enfilade network restore` prepares a host, waits for the signed change, and applies it. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/change/backup_check.h"
#include "orchestrator/admin/change/change_file.h"
#include "orchestrator/admin/change/restore_losses.h"
#include "orchestrator/admin/change/restore_merge.h"
#include "orchestrator/admin/commands/host/backup_file.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/restore_host.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_tpm_check.h"
#include "orchestrator/cli/warnings.h"
#include "orchestrator/client/control.h"
#include "orchestrator/client/join/join_request.h"
#include "orchestrator/client/remote/invitation.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define START_SIGNER                                                                                                   \
    "no restored host has a status key, so whoever has one must run `enfilade connect` with the invitation, and then " \
    "`enfilade signer --key KEY`"
#define POLL_US 500000u

struct restoring {
    struct host *host;
    struct path backups, keys;
    struct change *change;
    struct change_signatures signatures;
    uint8_t file_hash[HASH_LEN]; /* of the file from which those two come */
    uint64_t until_ms;
    struct err shown; /* the last reason for waiting */
};

static void forget_change(struct restoring *r)
{
    change_signatures_done(&r->signatures);
    change_free(r->change);
    r->change = NULL;
    memset(r->file_hash, 0, HASH_LEN);
}

/* Verifying a change with a thousand policies takes longer than the pause between two looks at its file. */
static int parse_if_changed(struct restoring *r, struct bytes text, const char *path, struct err *err)
{
    uint8_t hash[HASH_LEN];
    sha256(text, hash);
    if (r->change != NULL && hash_equal(hash, r->file_hash))
        return 0;

    forget_change(r);
    CLEANUP(buf_done) struct buf more_base = {0};
    TRY(change_file_parse(text, path, &r->change, &r->signatures, &more_base, err));
    memcpy(r->file_hash, hash, HASH_LEN);
    return 0;
}

/* Returns 0 only for a restore that has all its signatures. */
static int read_change(struct restoring *r, struct err *err)
{
    const struct path path = path_in(r->backups.text, RESTORE_CHANGE_FILE);
    CLEANUP(buf_done) struct buf text = {0};
    int rc = file_read(path.text, CHANGE_FILE_MAX, &text, err);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, rc, "waiting for `enfilade plan --restore` to write %s", path.text);
    TRY(rc);

    TRY(parse_if_changed(r, buf_view(&text), path.text, err));
    if (r->change->restore_since_ms == 0)
        return err_set(err, ERR_FORMAT, "%s is not a restore: have it planned with --restore", path.text);
    if (change_signatures_are_complete(&r->signatures))
        return 0;

    CLEANUP(buf_done) struct buf missing = {.max = ERR_TEXT_MAX};
    change_signatures_write_missing(&r->signatures, &missing);
    return err_set(err, ERR_BUSY, "waiting for the signatures of %.*s", PRINTF_BYTES(missing));
}

static int check_change(struct restoring *r, struct err *err)
{
    TRY(read_change(r, err));
    return restore_host_check(r->host, r->change, err);
}

/* The first status after the restore comes from the signer service, once a majority has caught up. */
static int check_serving(struct restoring *r, struct err *err)
{
    const struct path control = path_in(r->host->state.text, "control");
    CLEANUP_POINTER(message_free) struct message *view = control_get(control.text, MESSAGE_VIEW_GET, MESSAGE_VIEW, err);
    if (view == NULL)
        return ERR_UNAVAILABLE;

    int rc = err_set(err, ERR_BUSY, "waiting for `enfilade signer` to sign the next status");
    for (size_t i = 0; i < view->view.documents.count; i++) {
        const struct msg_document_version *d = &view->view.documents.at[i];
        if (document_type_from(d->type) == DOCUMENT_STATUS &&
            d->version > r->change->documents[CHANGE_RESTORE_STATUS].next->version)
            rc = 0;
    }

    if (view->view.is_catching_up != 0)
        rc = err_set(err, ERR_BUSY, "waiting for the other nodes");

    if (rc != 0 && restore_losses_include_signer(r->change))
        return err_set(err, rc, "waiting for the other nodes and the next status; " START_SIGNER);
    return rc;
}

/* With --json, the reason is an object on stderr, so that stdout has only the results. */
static void say_reason(const struct restoring *r, const char *reason)
{
    node_command_progress(r->host->command, "%s", reason);
    if (!r->host->command->json)
        return;

    warnings_add("%s", reason);
    warnings_flush();
}

static int await(struct restoring *r, int (*check)(struct restoring *r, struct err *err), struct err *err)
{
    for (struct err why = {0}; check(r, &why) != 0; why = (struct err){0}) {
        if (clock_system_monotonic_ms() >= r->until_ms)
            return err_set(err, ERR_DEADLINE, "%.700s. Run this command again to continue", why.text);

        if (!str_equal(why.text, r->shown.text))
            say_reason(r, why.text);
        r->shown = why;
        (void)usleep(POLL_US);
    }
    return 0;
}

static int print_entry(const struct host *h, struct err *err)
{
    char fingerprint[JOIN_FINGERPRINT_LEN + 1];
    TRY(join_request_node_fingerprint(&h->me.node, h->network, fingerprint, err));

    const struct node_command_result result = {.node = h->name, .state = "pending", .fingerprint = fingerprint};
    return node_command_finish(h->command, result, err,
                               "tell the holders this fingerprint; this command waits for their change");
}

/* The invitation names the oldest root that the node has, so that it also suits machines that know no later one. */
static int print_invitation(const struct host *h, const struct change *c, struct err *err)
{
    struct invitation invitation;
    char text[INVITATION_TEXT_MAX];
    TRY(invitation_from_shelf(h->loaded.shelf, &invitation, err));
    memcpy(invitation.root_hash, h->root_hash, HASH_LEN);

    const struct node_command_result result = {
        .node = h->name, .state = "imported", .invitation = invitation_print(&invitation, text)};
    return node_command_finish(h->command, result, err, "this command waits for the other nodes and the next status%s",
                               restore_losses_include_signer(c) ? "; " START_SIGNER : "");
}

/* What was unpacked is deleted before the command waits for the change. */
static int prepare(const struct restoring *r, const char *keys, struct err *err)
{
    CLEANUP(backup_file_close) struct backup_file backup = {.cleaner = 0};
    if (keys != NULL)
        TRY(backup_file_open(&backup, keys, r->host->command->identity, err));
    return restore_host_prepare(r->host, r->backups.text, keys != NULL ? backup.directory.text : NULL, err);
}

static int restore(struct restoring *r, const char *keys, struct err *err)
{
    struct host *h = r->host;
    bool is_applied = false;
    if (host_has(h, "node.yaml") && read_change(r, &(struct err){0}) == 0) {
        TRY(host_config_read(h, "node.yaml", err));
        TRY(host_read_documents(h, err));
        is_applied = restore_host_has_applied(h, r->change);
    }

    if (is_applied && !host_has(h, RESTORE_HOST_BEGUN))
        return err_set(err, ERR_USAGE,
                       "%s has finished the restore in %s/" RESTORE_CHANGE_FILE
                       ", and `enfilade node start` starts it. For another restore, delete that file first",
                       h->name, r->backups.text);

    if (!is_applied) {
        TRY(prepare(r, keys, err));
        TRY(print_entry(h, err));
        TRY(await(r, check_change, err));
    }

    /* This host's copy of the directory need not be the one from which the change was planned. */
    TRY(backup_check_require(r->backups.text, BACKUP_FOR_HOST, h->command->allow_incomplete, err));
    TRY(restore_host_apply(h, r->backups.text, &r->signatures, err));
    TRY(print_invitation(h, r->change, err));

    TRY(await(r, check_serving, err));
    restore_host_finish(h, r->backups.text);

    TRY(node_command_finish(h->command, (struct node_command_result){.node = h->name, .state = "serving"}, err,
                            "repeat all revocations and removals since %s",
                            time_text(r->change->restore_since_ms).text));
    return host_tpm_check_test(h, err);
}

/* The paths are made absolute, because the programs that copy files run in another directory. */
static int restore_network(struct host *h, struct err *err)
{
    const struct node_command *o = h->command;
    struct restoring r = {.host = h,
                          .until_ms = o->wait_ms > 0 ? clock_system_monotonic_ms() + o->wait_ms : UINT64_MAX};
    if (realpath(o->word, r.backups.text) == NULL)
        return file_fault(o->word, errno, "opened", err);
    if (o->keys != NULL && realpath(o->keys, r.keys.text) == NULL)
        return file_fault(o->keys, errno, "opened", err);

    int rc = restore(&r, o->keys != NULL ? r.keys.text : NULL, err);
    forget_change(&r);
    return rc;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct node_command, keys, "keys", "BACKUP",
                "On an empty host: the backup with the node's keys, from `enfilade node backup`."),
    HOST_IDENTITY_ROW,
    HOST_ADDRESS_ROWS,
    HOST_GOSSIP_ROW,
    OPTION_LIST(struct node_command, down, "down", "NAME",
                "Continue although something answers at the node's old address."),
    OPTION_FLAG(struct node_command, allow_incomplete, BACKUP_CHECK_OPTION,
                "Continue although this host's copy of DIR lacks more than the plan has accepted."),
    HOST_GIVE_UP_ROW,
    HOST_ROWS,
};

const struct command command_network_restore = {
    .operands = "DIR",
    .operands_min = 1,
    .operands_max = 1,
    HOST_COMMAND(options),
    .description = "Every node takes part, also those that have survived. DIR holds the backups of the data, and all "
                   "hosts share it. The command writes the node's entry there, and waits for DIR/" RESTORE_CHANGE_FILE
                   ". `enfilade plan --restore DIR` writes that change, and the holders sign it. The command then "
                   "starts the node, and imports all backups. Give the addresses only if they have changed.",
    .example = "enfilade network restore /mnt/enfilade --keys keys.age --identity /dev/shm/backup.key",
    HOST_DEFAULTS(.on_host = restore_network, .access = HOST_CREATE),
    .run = host_command_run,
};
