/* status_document: `enfilade document status`, which signs the next status. */
#include "common/base/cleanup.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/files/ceremony.h"
#include "orchestrator/admin/commands/files/withdrawal_report.h"
#include "orchestrator/admin/guard/guard_report.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/loader/active_versions.h"
#include "orchestrator/admin/publish/device_table.h"
#include "orchestrator/admin/publish/document_files.h"
#include "orchestrator/admin/publish/issued_archive.h"
#include "orchestrator/admin/publish/revoke_names.h"
#include "orchestrator/admin/publish/signing.h"
#include "orchestrator/admin/publish/status_publish.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct given {
    const char *network, *config, *key, *name, *out, *expires, *table, *issued, *envelope;
    struct cli_list root_keys, root_names, revoked[REVOKE_KIND_COUNT], halt_nodes, halt_policies, lifted;
    struct renew_changes changes;
    struct withdrawal withdrawal;
    bool is_offline;
};

static size_t copy_list(const char **to, const struct cli_list *from)
{
    for (size_t i = 0; i < from->count; i++)
        to[i] = from->at[i];
    return from->count;
}

static int add_revocations(struct given *g, const struct shelf *shelf, struct err *err)
{
    for (enum revoke_kind kind = 0; kind < REVOKE_KIND_COUNT; kind++)
        for (size_t i = 0; i < g->revoked[kind].count; i++)
            TRY(revoke_names_add(shelf, kind, g->revoked[kind].at[i], &g->changes, err));
    return 0;
}

/* ---- what was before */

static void find_changed(void *arg, struct document *d)
{
    const struct document **ret = arg;
    if (d->version > 1 && (d->type == DOCUMENT_ROOT || d->type == DOCUMENT_ROSTER || d->type == DOCUMENT_POLICY))
        *ret = d;
}

/* Without a last status, only a new network may get one. Otherwise its revocations would be forgotten. Inventories do
 * not count, because each enrolment makes a new version even before the first status. */
static int check_new(const struct shelf *s, const struct err *left, struct err *err)
{
    static const char remedy[] = "copy the newest status from any node or configuration server; --first starts over "
                                 "and forgets all revocations and halts";
    const struct document *changed = NULL;
    if (left->code != 0)
        return err_set(err, ERR_USAGE, "the last status cannot be used (%.400s): %s", left->text, remedy);

    shelf_each(s, find_changed, &changed);
    if (changed != NULL)
        return err_set(err, ERR_USAGE,
                       "no status was found, and this is not a new network (its %s%s%s is version %llu): %s",
                       document_type_name(changed->type), changed->name[0] != '\0' ? " " : "", changed->name,
                       (unsigned long long)changed->version, remedy);
    return 0;
}

/* ---- the next one */

/* Checks that the status is valid under the documents here. Missing signatures can be added later with `document sign`,
 * so they are an error only if root keys were given. */
static int check_note(const struct given *g, struct shelf *s, struct bytes note, struct err *err)
{
    enum shelf_outcome outcome;
    const struct document *d;
    struct err why = {0};
    int rc = shelf_offer(s, note, g->out, now_ms(), &outcome, &d, &why);
    if (rc == 0)
        return 0;

    if (g->root_keys.count > 0 && !g->changes.first)
        return err_set(err, ERR_USAGE, "%s; nothing was written", why.text);
    fprintf(stderr, "enfilade: this status is not valid yet: %s\n", why.text);
    return 0;
}

/* A status that no key of its role has signed is useless, and must not overwrite an existing file. */
static int check_signer(const struct given *g, const struct role_keys *role, struct bytes note, struct err *err)
{
    struct stat st;
    struct bytes text;
    if (stat(g->out, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size == 0)
        return 0;

    for (size_t i = 0; i < role->count; i++) {
        bool is_signed = false;
        if (note_verify(note, &role->keys[i], 1, &is_signed, &text, NULL) == 0 && is_signed)
            return 0;
    }

    return err_set(err, ERR_USAGE,
                   "%s is not a status key under this name in the newest root, which lists %s; %s was not overwritten",
                   g->key, role->keys[0].name, g->out);
}

/* Is `path` in the documents directory, from which it is served? */
static bool is_among(const char *path, const char *documents)
{
    char folder[PATH_MAX] = ".", a[PATH_MAX], b[PATH_MAX];
    const char *slash = strrchr(path, '/');
    if (slash != NULL)
        snprintf(folder, sizeof(folder), "%.*s", slash == path ? 1 : (int)(slash - path), path);
    return realpath(folder, a) != NULL && realpath(documents, b) != NULL && str_equal(a, b);
}

static int write_out(const struct given *g, const struct shelf *s, struct bytes note, struct err *err)
{
    TRY(document_files_copy_parts(s, note, NULL, g->out, err));
    return file_write(g->out, note, 0644, err);
}

static int sign_and_write(const struct given *g, const struct loader *l, const struct root *root, struct buf *note,
                          struct err *err)
{
    const struct role_keys *status = &root->role[ROLE_STATUS], *role = &root->role[ROLE_ROOT];
    const struct required_signers who = {.keys = role->keys, .count = role->count};
    TRY(signing_add(note, g->key, g->name, &(struct required_signers){.keys = status->keys, .count = status->count},
                    err));
    TRY(signing_add_all(note, &g->root_keys, &g->root_names, &who, err));

    TRY(check_signer(g, status, buf_view(note), err));
    TRY(check_note(g, l->shelf, buf_view(note), err));

    if (is_among(g->out, l->directory))
        TRY(document_files_keep_baseline(l->shelf, DOCUMENT_STATUS, l->directory, err));
    TRY(write_out(g, l->shelf, buf_view(note), err));
    if (is_among(g->out, l->directory))
        active_versions_serve(l, l->directory);
    return 0;
}

static int sign_status(const struct given *g, const struct loader *l, uint64_t span_ms, struct err *err)
{
    const struct document *root = shelf_root(l->shelf);
    CLEANUP(buf_done) struct buf note = {0};
    TRY(renew_status(l, &g->changes, now_ms(), span_ms, &note, err));

    return sign_and_write(g, l, &root->root, &note, err);
}

/* ---- with a connected configuration */

static int write_incomplete(void *given, const struct loader *l, struct bytes note, struct err *err)
{
    const struct given *g = given;
    if (g->out == NULL)
        return err_set(err, ERR_USAGE,
                       "this status needs more signatures, so nothing was published: give each --root-key, or write "
                       "it with --out and have the other holders run `enfilade document sign` on that file");

    TRY(write_out(g, l->shelf, note, err));
    fprintf(stderr,
            "enfilade: %s is not published yet: `enfilade document sign` publishes it with the last signature\n",
            g->out);
    return 0;
}

static int publish_status(struct given *g, const struct loader *l, uint64_t span_ms, struct err *err)
{
    const struct status_request request = {.changes = &g->changes,
                                           .span_ms = span_ms,
                                           .root_keys = &g->root_keys,
                                           .root_names = &g->root_names,
                                           .wait = renew_stops_something(&g->changes) ? REMOTE_WAIT_ALL
                                                                                      : REMOTE_WAIT_MAJORITY,
                                           .on_incomplete = write_incomplete,
                                           .arg = g};
    struct status_result result;

    if (g->changes.first)
        return err_set(err, ERR_USAGE, "running nodes refuse a status that starts over; --first needs --offline");

    int rc = status_publish(l->remote, &request, &result, err);
    if (rc == 0 && result.status != NULL)
        fprintf(stderr, "enfilade: published status %llu; %zu of %zu nodes have it\n",
                (unsigned long long)result.status->version, result.outcome.stored_count, result.outcome.voter_count);
    else if (result.status != NULL)
        fputs("enfilade: some nodes lack the new status; run this command again until it succeeds\n", stderr);

    if (result.status != NULL && g->out != NULL) {
        int written = write_out(g, l->remote->shelf, result.status->note, rc == 0 ? err : NULL);
        if (rc == 0)
            rc = written;
    }
    document_unref(result.status);
    return rc;
}

/* ---- choosing the way */

/* Unlike the nodes, a directory may lack the envelope that has replaced a secret. */
static int report_nothing_withdrawn(struct err *err)
{
    return err_set(err, ERR_NOT_FOUND,
                   "the status is signed, but withdraws no further version. If a secret was replaced, its old value "
                   "still opens: put the new envelope into the local documents directory, and run this command again. "
                   "For a secret with a name, use `enfilade secret withdraw`");
}

static int sign_in_directory(struct given *g, struct loader *l, uint64_t span_ms, struct err *err)
{
    if (g->key == NULL)
        g->key = l->config->key;
    if (g->key == NULL || g->out == NULL)
        return err_set(err, ERR_USAGE, "document status: give %s (see --help)",
                       l->config->is_connected ? "--out with --offline, and --key unless client.yaml has one"
                                               : "--network, or --key, --name and --out");

    TRY(loader_add_statuses(l, g->out, err));
    if (!g->changes.first && shelf_last_status(l->shelf) == NULL)
        TRY(check_new(l->shelf, &l->skipped, err));
    if (!g->changes.first && !g->is_offline)
        TRY(ceremony_check_nodes_are_not_ahead(l, "document status", err));

    TRY(add_revocations(g, l->shelf, err));
    bool withdraws_nothing = false;
    if (g->changes.withdraw_older)
        TRY(withdrawal_report_print(l, &withdraws_nothing, err));
    TRY(sign_status(g, l, span_ms, err));

    return withdraws_nothing ? report_nothing_withdrawn(err) : 0;
}

static int sign_for_nodes(struct given *g, struct loader *l, uint64_t span_ms, struct err *err)
{
    TRY(add_revocations(g, l->remote->shelf, err));
    if (g->changes.withdraw_older)
        TRY(withdrawal_report_print(l, NULL, err));
    return publish_status(g, l, span_ms, err);
}

static int by_config(struct given *g, uint64_t span_ms, struct err *err)
{
    const struct loader_source source = {.config = cli_config(g->config),
                                         .key = g->key,
                                         .is_offline = g->is_offline,
                                         .suggests_offline = true,
                                         .skips_bad_envelopes = true};
    CLEANUP(loader_close) struct loader documents;
    TRY(loader_open(&source, &documents, err));

    if (documents.remote != NULL)
        return sign_for_nodes(g, &documents, span_ms, err);
    return sign_in_directory(g, &documents, span_ms, err);
}

static int by_network(struct given *g, uint64_t span_ms, struct err *err)
{
    CLEANUP(ceremony_close) struct ceremony c;
    TRY(ceremony_open(g->network, &c, err));
    TRY(add_revocations(g, c.shelf, err));

    bool withdraws_nothing = false;
    if (g->changes.withdraw_older)
        TRY(withdrawal_report_print(&c.documents, &withdraws_nothing, err));
    TRY(ceremony_status(&c, &g->changes, span_ms, err));
    return withdraws_nothing ? report_nothing_withdrawn(err) : 0;
}

static int read_and_sign(struct given *g, uint64_t span_ms, struct err *err)
{
    CLEANUP(buf_done) struct buf rows = {0};
    CLEANUP(issued_archive_done) struct issued_archive expired = {.records = {0}};
    size_t count;
    int rc = 0;
    if (g->table != NULL)
        rc = device_table_read(g->table, false, &rows, &count, err);
    if (rc == 0 && g->issued != NULL)
        rc = issued_archive_read(&expired, g->issued, DOCUMENT_ENVELOPE, now_ms(), err);

    g->changes.revoke_rows = buf_view(&rows);
    g->changes.expired = &expired;
    if (rc == 0 && g->network != NULL)
        rc = by_network(g, span_ms, err);
    else if (rc == 0)
        rc = by_config(g, span_ms, err);

    g->changes.expired = NULL;
    return rc;
}

static int add_withdrawal(struct given *g, struct err *err)
{
    CLEANUP(buf_done) struct buf file = {0};
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(cli_read_typed(g->envelope, &file, &d, err));
    if (d->type != DOCUMENT_ENVELOPE)
        return err_set(err, ERR_USAGE, "--withdraw: %s is not an envelope", g->envelope);

    memcpy(g->withdrawal.owner, d->envelope.owner, sizeof(g->withdrawal.owner));
    memcpy(g->withdrawal.envelope, d->envelope.id, sizeof(g->withdrawal.envelope));
    g->withdrawal.least_generation = d->version + 1;
    g->changes.withdrawals = &g->withdrawal;
    g->changes.withdrawal_count = 1;
    return 0;
}

static int run(void *arguments, struct operands, struct err *err)
{
    struct given *g = arguments;
    struct renew_changes *c = &g->changes;
    uint64_t span_ms = STATUS_SPAN_MS;
    if (g->network == NULL && g->out == NULL && access(cli_config(g->config), F_OK) != 0)
        return cli_usage(
            "document status: give --network, or --key, --name and --out, or run `enfilade connect` first");
    if (g->network != NULL && g->is_offline)
        return cli_usage("document status: --offline cannot be combined with --network");
    if (g->issued != NULL && !c->compacts)
        return cli_usage("document status: --issued requires --compact");

    c->halt_node_count = copy_list(c->halt_nodes, &g->halt_nodes);
    c->halt_policy_count = copy_list(c->halt_policies, &g->halt_policies);
    c->lifted_withdrawal_count = copy_list(c->lifted_withdrawals, &g->lifted);
    c->lists_lifts = c->lift_halts || c->lift_revocations || c->lifted_withdrawal_count > 0;

    if (g->envelope != NULL)
        TRY(add_withdrawal(g, err));
    if (g->expires != NULL)
        TRY(cli_span(g->expires, "expires", &span_ms, err));
    return read_and_sign(g, span_ms, err);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct given, key, "key", "KEY", "The status key. Default: the configuration's."),
    OPTION_TEXT(struct given, name, "name", "NAME", "The key's name. Default: as in the root document."),
    OPTION_TEXT(struct given, out, "out", "FILE",
                "Where to write the signed status. Required unless it is published to the nodes."),
    OPTION_LIST(struct given, root_keys, "root-key", "KEY", "A key of the root role."),
    OPTION_LIST(struct given, root_names, "root-name", "NAME",
                "The name of each --root-key, in the same order, unless the root document has their names."),
    OPTION_TEXT(
        struct given, network, "network", "DIR",
        "Sign and publish the status in this network, which `network init` made. The root role then always signs too."),
    OPTION_TEXT(struct given, expires, "expires", "SPAN",
                "The lifetime. Default: 3d. Renew it twice a day, which leaves days to fix a failing renewal."),
    OPTION_LIST(struct given, revoked[REVOKE_NODE], "revoke-node", "NAME", "Revoke a node."),
    OPTION_LIST(struct given, revoked[REVOKE_WORKLOAD], "revoke-device", "ID", "Revoke a workload."),
    OPTION_TEXT(struct given, table, "revoke-devices", "TABLE",
                "Revoke any number of workloads: one id per line, or rows of `enfilade device list`."),
    OPTION_LIST(struct given, revoked[REVOKE_MEMBER], "revoke-member", "NAME|KEY",
                "Revoke a holder or writer of a team."),
    OPTION_LIST(struct given, revoked[REVOKE_APPROVER], "revoke-approver", "NAME", "Revoke an approver."),
    OPTION_LIST(struct given, revoked[REVOKE_STANDING], "revoke-standing", "HASH",
                "Revoke a standing approval. `enfilade approve show` prints the hash."),
    OPTION_LIST(struct given, revoked[REVOKE_BUILD], "revoke-build", "NAME@VERSION",
                "Revoke a signed build. See `enfilade build list`."),
    OPTION_LIST(struct given, revoked[REVOKE_SIGNER], "revoke-build-signer", "NAME|KEY", "Revoke a signer of builds."),
    OPTION_LIST(struct given, revoked[REVOKE_SIGNER], "revoke-issuer-signer", "NAME|KEY",
                "Revoke a signer of issuer keys."),
    OPTION_LIST(struct given, revoked[REVOKE_PCR11], "revoke-pcr11", "FILE|HEX",
                "Revoke every value in a file from `systemd-measure sign`, or one value."),
    OPTION_LIST(struct given, halt_nodes, "halt-node", "NAME", "Stop all releases by a node."),
    OPTION_LIST(struct given, halt_policies, "halt-policy", "NAME", "Stop all releases under a policy."),
    OPTION_FLAG(struct given, changes.halt_network, "halt-network", "Stop all releases."),
    OPTION_TEXT(struct given, envelope, "withdraw", "ENVELOPE",
                "Stop the version in this file and all earlier ones from opening. Use it for a secret without a name "
                "whose owner has left. `enfilade recover export` writes the files."),
    OPTION_FLAG(struct given, changes.withdraw_older, "withdraw-older",
                "Stop the earlier versions of each envelope here from opening; none is deleted. The command lists "
                "them, and warns if there are none."),
    OPTION_FLAG(struct given, changes.lift_halts, "lift-halts", "Remove all halts."),
    OPTION_FLAG(struct given, changes.lift_revocations, "lift-revocations",
                "Remove all revocations. In a connected network, also drop the entries for documents that the nodes do "
                "not have, which only a thief of the status key would sign."),
    OPTION_LIST(struct given, lifted, "lift-withdrawal", "NAME",
                "Remove the withdrawal of a secret, of an envelope's id, or with '*' of all."),
    OPTION_FLAG(
        struct given, changes.compacts, "compact",
        "Drop the revocations of workloads that are no longer in the inventory (see `enfilade device compact`), "
        "and move a long text into parts."),
    OPTION_TEXT(struct given, issued, "issued", "DIR",
                "With --compact: a directory with EVERY envelope that was ever sealed or renewed. A withdrawal is "
                "dropped if each version that it withdraws is there and has expired."),
    OPTION_FLAG(struct given, changes.allows_outage, GUARD_OPTION,
                "Name the newest roster and policies even if that closes secrets or breaks a quorum."),
    OPTION_FLAG(struct given, changes.first, "first",
                "Start over with version 1, and forget all earlier revocations and halts. The first status of a new "
                "network does not need this."),
    LOADER_OFFLINE_ROW(struct given, is_offline),
    OPTION_CONFIG(struct given, config),
};

const struct command command_document_status = {
    COMMAND_OPTIONS(struct given, options),
    .description = "With a connected configuration (`enfilade connect`), the command fetches the current state from "
                   "the nodes and publishes the new status to them. After a revocation or a halt, the exit code is 0 "
                   "only if every node has it. In an emergency, `enfilade revoke` and `enfilade halt` are quicker.\n\n"
                   "The new status follows the newest one, even if that has expired. The command looks for it in the "
                   "documents and state directories of client.yaml, in the --out file, or in the directories of DIR. "
                   "Running nodes pick up the status from their own directory or from a configuration server.",
    .notes = "The options that name a root key, or one thing to revoke, halt or lift, can be repeated. A name that "
             "appears neither in the documents nor in the last status is refused. Revocations and halts carry over. A "
             "policy whose document is missing stays listed until it is halted.\n\n"
             "The --lift options and --compact also need the threshold of the root role: give --root-key, or use "
             "`enfilade document sign` afterwards. Both commands list what is lifted.\n\n"
             "A new version that would close a secret or break a quorum is held back: the status names the previous "
             "one, and a message explains why. Revocations, halts and withdrawals are still included, and the exit "
             "code is 0.\n\n" USER_KEY_HELP,
    .example = "enfilade document status\n"
               "enfilade document status --network net --revoke-device web-2",
    .locks_memory = true,
    .run = run,
};
