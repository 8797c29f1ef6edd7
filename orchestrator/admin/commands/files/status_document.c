/* status_document: enfilade document status: the next status document, signed. */
#include "common/factors/approvals.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/files/ceremony.h"
#include "orchestrator/admin/commands/files/withdrawal_report.h"
#include "orchestrator/admin/guard/guard_report.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/loader/active_versions.h"
#include "orchestrator/admin/publish/build_revoke.h"
#include "orchestrator/admin/publish/device_table.h"
#include "orchestrator/admin/publish/document_files.h"
#include "orchestrator/admin/publish/issued_archive.h"
#include "orchestrator/admin/publish/level_check.h"
#include "orchestrator/admin/publish/signing.h"
#include "orchestrator/admin/publish/status_publish.h"
#include "proto/level.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

int document_status(int argc, char **argv);

static const char help[] =
    "enfilade document status: sign the next status, which lists the active documents, revocations and halts\n"
    "\n"
    "With a connected configuration (`enfilade connect`), the command fetches the current state from the nodes and\n"
    "publishes the new status to them. After a revocation or a halt, the exit code is 0 only if every node has it.\n"
    "\n"
    "  --config FILE            the client.yaml that names the current documents\n"
    "  --key KEY                the status key; default: the configuration's\n"
    "  --name NAME              the key's name; default: as in the root document\n"
    "  --out FILE               where to write the signed status; required unless it is published to the nodes\n"
    "  --offline                " LOADER_OFFLINE_HELP "\n"
    "  --root-key KEY           a key of the root role (repeatable). Add --root-name NAME for each key unless the\n"
    "                           root document has its name\n"
    "or\n"
    "  --network DIR            a network made by `network init`: sign the status and publish it there\n"
    "\n"
    "  --expires SPAN           default 3d. Renew it twice a day, which leaves days to fix a failing renewal\n"
    "  --revoke-node NAME, --revoke-device ID, --halt-node NAME, --halt-policy NAME   each is repeatable\n"
    "  --revoke-devices TABLE   revoke any number of devices: one id per line, or rows of `enfilade device list`\n"
    "  --revoke-approver NAME, --revoke-standing HASH   repeatable; `enfilade approve show` prints the "
    "hash\n" BUILD_REVOKE_HELP "  --halt-network           stop all releases\n"
    "  --withdraw-older         stop the earlier generations of each envelope here from opening; none is deleted.\n"
    "                           The command lists them, and warns if there are none\n"
    "  --lift-halts, --lift-revocations    remove all halts or revocations. The root threshold must also sign: give\n"
    "                           --root-key, or use `document sign` afterwards. With --network it always signs\n"
    "  --lift-withdrawal NAME   likewise for the withdrawal of a secret, an envelope's id, or '*' for all\n"
    "  --compact                drop the revocations of devices that are no longer in the inventory (see `enfilade\n"
    "                           device compact`), and from level 2 on move a long text into parts. The root\n"
    "                           threshold must also sign\n"
    "  --issued DIR             with --compact: a directory with EVERY envelope that was ever sealed or renewed. A\n"
    "                           withdrawal is dropped if each generation that it withdraws is there and has expired\n"
    "  --level N                raise the network's level permanently. Every node must answer and support the level\n"
    "  --allow-outage           name the newest roster and policies even if that closes secrets or breaks a quorum\n"
    "  --first                  start over with version 1, and forget all earlier revocations and halts\n"
    "\n"
    "The new status follows the newest one, even if that has expired. The command looks for it in the documents and\n"
    "state directories of client.yaml, in the --out file, or in the directories of DIR. The first status of a new\n"
    "network does not need --first.\n"
    "A name that appears neither in the documents nor in the last status is refused.\n"
    "Revocations and halts carry over. A policy whose document is missing stays listed until it is halted.\n"
    "A new version that would close a secret or break a quorum is held back: the status names the previous one, and a\n"
    "message explains why. Revocations, halts and withdrawals are still included, and the exit code is 0.\n"
    "Running nodes pick up the status automatically, from their own directory or from a configuration server.\n"
    "\n" USER_KEY_HELP;

struct given {
    const char *network, *config, *key, *name, *out, *expires, *level, *table, *issued;
    struct cli_list root_keys, root_names, approvers, standings;
    struct build_revoke builds;
    struct renew_changes changes;
    bool is_offline;
};

static size_t copy_list(const char **to, const struct cli_list *from)
{
    for (size_t i = 0; i < from->count; i++)
        to[i] = from->at[i];
    return from->count;
}

/* ---- what is revoked by key or hash */

struct search { /* for one approver */
    const char *name;
    struct renew_changes *changes;
    bool found, is_full;
};

static bool revoke_hash(void *changes, enum revoked_kind kind, const uint8_t hash[HASH_LEN])
{
    struct renew_changes *c = changes;
    struct revocation r = {.kind = kind};
    memcpy(r.hash, hash, HASH_LEN);
    for (size_t i = 0; i < c->revoke_hash_count; i++)
        if (c->revoke_hashes[i].kind == kind && memcmp(c->revoke_hashes[i].hash, hash, HASH_LEN) == 0)
            return true;
    if (c->revoke_hash_count == RENEW_CHANGES_MAX)
        return false;
    c->revoke_hashes[c->revoke_hash_count++] = r;
    return true;
}

static void revoke_keys(struct search *s, const struct approver_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        if (strcmp(set->people[i].key.name, s->name) != 0)
            continue;
        s->found = true;
        s->is_full = s->is_full || !revoke_hash(s->changes, REVOKED_APPROVER, set->people[i].key.public);
    }
}

static void revoke_in_policy(void *arg, struct document *d)
{
    for (size_t i = 0; d->type == DOCUMENT_POLICY && i < d->policy.approver_set_count; i++)
        revoke_keys(arg, &d->policy.approver_sets[i]);
}

/* Of a person every key that any policy here has under that name. */
static int find_hashes(struct given *g, const struct shelf *shelf, struct err *err)
{
    struct search s = {.changes = &g->changes};
    TRY(build_revoke_add(&g->builds, shelf, err));
    for (size_t i = 0; i < g->approvers.count; i++) {
        s.name = g->approvers.at[i];
        s.found = false;
        shelf_each(shelf, revoke_in_policy, &s);
        if (!s.found)
            return err_set(err, ERR_NOT_FOUND, "no policy here has an approver '%.70s'", s.name);
    }
    for (size_t i = 0; i < g->standings.count; i++) {
        uint8_t hash[HASH_LEN];
        TRY(cli_value(text_hex(g->standings.at[i], "--revoke-standing", hash, HASH_LEN, err), err));
        s.is_full = s.is_full || !revoke_hash(&g->changes, REVOKED_STANDING, hash);
    }
    return s.is_full ? err_set(err, ERR_USAGE, "more than %d keys and hashes at once", RENEW_CHANGES_MAX) : 0;
}

/* ---- what was before */

static void find_changed(void *arg, struct document *d)
{
    const struct document **ret = arg;
    if (d->version > 1 && (d->type == DOCUMENT_ROOT || d->type == DOCUMENT_ROSTER || d->type == DOCUMENT_POLICY))
        *ret = d;
}

/* No status is at hand. A new network has none yet; one that has been at work had one, and what it revoked would be
 * forgotten. Only inventories are changed before anything is in force: each device enrolled makes the next version. */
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

/* Would somebody who holds what is here take it? What it lacks may come later by `document sign`, unless root keys were
 * given: then this should have been all. */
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

/* A status that no key of its role has signed is of no use, and must not take the place of one that is. */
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

/* Is `path` in the folder of documents, from where it is handed on? */
static bool is_among(const char *path, const char *documents)
{
    char folder[PATH_MAX] = ".", a[PATH_MAX], b[PATH_MAX];
    const char *slash = strrchr(path, '/');
    if (slash != NULL)
        snprintf(folder, sizeof(folder), "%.*s", slash == path ? 1 : (int)(slash - path), path);
    return realpath(folder, a) != NULL && realpath(documents, b) != NULL && strcmp(a, b) == 0;
}

static int sign_status(const struct given *g, const struct loader *l, uint64_t span_ms, struct err *err)
{
    struct shelf *s = l->shelf;
    struct buf note;
    const struct document *root = shelf_find(s, DOCUMENT_ROOT, BYTES_NONE);
    TRY(level_check_nodes(l->config, s, &g->changes, err));
    TRY(renew_status(l, &g->changes, now_ms(), span_ms, &note, err));
    const struct role_keys *role = &root->root.role[ROLE_ROOT];
    const struct required_signers who = {.keys = role->keys, .count = role->count};
    const struct role_keys *status = &root->root.role[ROLE_STATUS];
    int rc = signing_add(&note, g->key, g->name,
                         &(struct required_signers){.keys = status->keys, .count = status->count}, err);
    if (rc == 0)
        rc = signing_add_all(&note, &g->root_keys, &g->root_names, &who, err);
    if (rc == 0)
        rc = check_signer(g, &root->root.role[ROLE_STATUS], buf_view(&note), err);
    if (rc == 0)
        rc = check_note(g, s, buf_view(&note), err);
    if (rc == 0 && is_among(g->out, l->directory))
        rc = document_files_keep_step(s, DOCUMENT_STATUS, l->directory, err);
    if (rc == 0)
        rc = document_files_copy_parts(s, buf_view(&note), NULL, g->out, err);
    if (rc == 0)
        rc = file_write(g->out, buf_view(&note), 0644, err);
    if (rc == 0 && is_among(g->out, l->directory))
        active_versions_serve(l, l->directory);
    buf_done(&note);
    return rc;
}

/* ---- with a connected configuration */

static int write_out(const struct given *g, const struct shelf *s, struct bytes note, struct err *err)
{
    TRY(document_files_copy_parts(s, note, NULL, g->out, err));
    return file_write(g->out, note, 0644, err);
}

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

static bool is_urgent(const struct renew_changes *c)
{
    return c->halt_network || c->withdraw_older || c->revoke_rows.len > 0 || c->revoke_node_count > 0 ||
           c->revoke_device_count > 0 || c->revoke_hash_count > 0 || c->halt_node_count > 0 || c->halt_policy_count > 0;
}

static int publish_status(struct given *g, const struct loader *l, uint64_t span_ms, struct err *err)
{
    const struct status_request request = {.changes = &g->changes,
                                           .span_ms = span_ms,
                                           .root_keys = &g->root_keys,
                                           .root_names = &g->root_names,
                                           .wait = is_urgent(&g->changes) ? REMOTE_WAIT_ALL : REMOTE_WAIT_MAJORITY,
                                           .on_incomplete = write_incomplete,
                                           .arg = g};
    struct status_result result;
    if (g->changes.first)
        return err_set(err, ERR_USAGE, "running nodes refuse a status that starts over; --first needs --offline");
    TRY(level_check_nodes(l->config, l->shelf, &g->changes, err));
    int rc = status_publish(l->remote, &request, &result, err);
    if (rc == 0 && result.status != NULL)
        fprintf(stderr, "enfilade: published status %llu; %zu of %zu nodes have it\n",
                (unsigned long long)result.status->version, result.outcome.stored_count, result.outcome.voter_count);
    else if (result.status != NULL)
        fputs("enfilade: some nodes lack the new status; run this command again until it succeeds\n", stderr);
    if (result.status != NULL && g->out != NULL) {
        int written = write_out(g, l->remote->shelf, result.status->note, rc == 0 ? err : NULL);
        rc = rc != 0 ? rc : written;
    }
    document_unref(result.status);
    return rc;
}

/* ---- choosing the way */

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
    TRY(find_hashes(g, l->shelf, err));
    if (g->changes.withdraw_older)
        TRY(withdrawal_report_print(l, err));
    return sign_status(g, l, span_ms, err);
}

static int sign_for_nodes(struct given *g, struct loader *l, uint64_t span_ms, struct err *err)
{
    TRY(find_hashes(g, l->remote->shelf, err));
    if (g->changes.withdraw_older)
        TRY(withdrawal_report_print(l, err));
    return publish_status(g, l, span_ms, err);
}

static int by_config(struct given *g, uint64_t span_ms, struct err *err)
{
    const struct loader_source source = {.config = cli_config(g->config),
                                         .key = g->key,
                                         .is_offline = g->is_offline,
                                         .suggests_offline = true,
                                         .skips_bad_envelopes = true};
    struct loader documents;
    TRY(loader_open(&source, &documents, err));
    int rc = (documents.remote != NULL ? sign_for_nodes : sign_in_directory)(g, &documents, span_ms, err);
    loader_close(&documents);
    return rc;
}

static int by_network(struct given *g, uint64_t span_ms, struct err *err)
{
    struct ceremony c;
    TRY(ceremony_open(g->network, &c, err));
    int rc = level_check_nodes(NULL, c.shelf, &g->changes, err);
    if (rc == 0)
        rc = find_hashes(g, c.shelf, err);
    if (rc == 0 && g->changes.withdraw_older)
        rc = withdrawal_report_print(&c.documents, err);
    if (rc == 0)
        rc = ceremony_status(&c, &g->changes, span_ms, err);
    ceremony_close(&c);
    return rc;
}

static int read_and_sign(struct given *g, uint64_t span_ms, struct err *err)
{
    struct buf rows = {0};
    struct issued_archive expired = {.records = {0}};
    size_t count;
    int rc = g->table != NULL ? device_table_read(g->table, false, &rows, &count, err) : 0;
    if (rc == 0 && g->issued != NULL)
        rc = issued_archive_read(&expired, g->issued, DOCUMENT_ENVELOPE, now_ms(), err);
    g->changes.revoke_rows = buf_view(&rows);
    g->changes.expired = &expired;
    if (rc == 0)
        rc = g->network != NULL ? by_network(g, span_ms, err) : by_config(g, span_ms, err);
    g->changes.expired = NULL;
    issued_archive_done(&expired);
    buf_done(&rows);
    return rc;
}

int document_status(int argc, char **argv)
{
    struct given g = {.expires = "3d", .builds = {.add = revoke_hash, .arg = &g.changes}};
    struct renew_changes *c = &g.changes;
    struct cli_list words = {.count = 0}, nodes = words, devices = words, halt_nodes = words, halt_policies = words;
    struct cli_list lifted = words;
    const struct cli_option options[] = {{"network", .value = &g.network},
                                         {"config", .value = &g.config},
                                         {"key", .value = &g.key},
                                         {"name", .value = &g.name},
                                         {"out", .value = &g.out},
                                         {"expires", .value = &g.expires},
                                         {"level", .value = &g.level},
                                         {"root-key", .list = &g.root_keys},
                                         {"root-name", .list = &g.root_names},
                                         {"revoke-node", .list = &nodes},
                                         {"revoke-device", .list = &devices},
                                         {"revoke-devices", .value = &g.table},
                                         {"compact", .flag = &c->compacts},
                                         {"issued", .value = &g.issued},
                                         {"revoke-approver", .list = &g.approvers},
                                         {"revoke-standing", .list = &g.standings},
                                         {"revoke-build", .list = &g.builds.builds},
                                         {"revoke-build-signer", .list = &g.builds.signers},
                                         {"revoke-issuer-signer", .list = &g.builds.signers},
                                         {"revoke-pcr11", .list = &g.builds.pcrs},
                                         {"halt-node", .list = &halt_nodes},
                                         {"halt-policy", .list = &halt_policies},
                                         {"halt-network", .flag = &c->halt_network},
                                         {"withdraw-older", .flag = &c->withdraw_older},
                                         {"lift-halts", .flag = &c->lift_halts},
                                         {"lift-revocations", .flag = &c->lift_revocations},
                                         {"lift-withdrawal", .list = &lifted},
                                         {GUARD_OPTION, .flag = &c->allows_outage},
                                         {LOADER_OFFLINE_OPTION, .flag = &g.is_offline},
                                         {"first", .flag = &c->first}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (words.count != 0 || (g.network == NULL && g.out == NULL && access(cli_config(g.config), F_OK) != 0))
        return cli_usage(
            "document status: give --network, or --key, --name and --out, or run `enfilade connect` first");
    if (g.network != NULL && g.is_offline)
        return cli_usage("document status: --offline cannot be combined with --network");
    if (g.issued != NULL && !c->compacts)
        return cli_usage("document status: --issued requires --compact");
    c->revoke_node_count = copy_list(c->revoke_nodes, &nodes);
    c->revoke_device_count = copy_list(c->revoke_devices, &devices);
    c->halt_node_count = copy_list(c->halt_nodes, &halt_nodes);
    c->halt_policy_count = copy_list(c->halt_policies, &halt_policies);
    c->lifted_withdrawal_count = copy_list(c->lifted_withdrawals, &lifted);
    struct err err = {0};
    uint64_t span_ms, level = 0;
    int rc = secret_setup(&err);
    if (rc == 0 && g.level != NULL)
        rc = cli_value(text_u64(g.level, "--level", LEVEL_FIRST, LEVEL_NEWEST, &level, &err), &err);
    c->level = (unsigned)level;
    if (rc == 0)
        rc = cli_span(g.expires, "expires", &span_ms, &err);
    if (rc == 0)
        rc = read_and_sign(&g, span_ms, &err);
    return rc == 0 ? EXIT_DONE : cli_fail(&err, false);
}
