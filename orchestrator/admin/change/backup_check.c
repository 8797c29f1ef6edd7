/* backup_check: compares the versions that each secret should have with those that would open. */
#include "orchestrator/admin/change/backup_check.h"
#include "common/admission/impact.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/documents/payload_holders.h"
#include "common/documents/revoked.h"
#include "common/documents/shelf_team.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/restore_merge.h"
#include "orchestrator/admin/loader/backup_directory.h"
#include "orchestrator/admin/versions/versions.h"
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ACCEPTED_FILE "restore.incomplete"
#define DESCRIBED_MAX 50u
#define NOTICED_MAX 1024u

struct version {
    char id[2 * ENVELOPE_ID_LEN + 1], name[SECRET_NAME_MAX + 1];
    uint64_t number;
    bool opens;
};

struct checking {
    struct backup_check *result;
    const struct backup_token_keys *keys;
    struct document *root;
    struct restore_merged merged;
    struct buf versions;   /* struct version: the current ones, and those whose files are lost */
    struct path set_aside; /* a directory whose `envelopes` has the links to those that are set aside */
    size_t other_lost_count;
};

/* ---- the documents */

/* Nodes pin the oldest root that is not a founding root. */
static bool is_better_root(const struct document *d, const struct document *best)
{
    if (best == NULL || d->root.is_founding != best->root.is_founding)
        return best == NULL || best->root.is_founding;
    return d->version < best->version;
}

static int consider_root(void *arg, const char *path, const char *name, struct err *)
{
    struct checking *c = arg;
    CLEANUP(buf_done) struct buf note = {0};
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (folder_is_document_name(name) && file_read(path, NOTE_MAX, &note, NULL) == 0 &&
        loader_has_type(buf_view(&note), DOCUMENT_ROOT))
        (void)!document_parse_note(buf_view(&note), path, &d, NULL);

    uint8_t hash[HASH_LEN];
    const bool is_damaged =
        backup_directory_hash_in_name(name, hash) == 0 && !backup_directory_file_has_hash(path, hash);
    if (d != NULL && !is_damaged && is_better_root(d, c->root)) {
        document_unref(c->root);
        c->root = document_ref(d);
    }
    return 0;
}

static int consider_roots(void *arg, const char *backup, const char *, struct err *err)
{
    return backup_directory_each_file(backup, consider_root, arg, err);
}

static int merge_documents(struct checking *c, const char *directory, const char *scratch, struct err *err)
{
    TRY(backup_directory_each_backup(directory, consider_roots, c, err));
    if (c->root == NULL)
        return err_set(err, ERR_DOCUMENTS, "there is no root document");

    const struct restore_merge merge = {
        .backups = directory, .own = scratch, .network = c->root->network, .root_hash = c->root->hash, .out = scratch};
    TRY(restore_merge(&merge, &c->merged, err));

    const struct remote_state *state = &c->merged.state;
    if (state->status_count == 0 || shelf_inventory(state->shelf) == NULL)
        return err_set(err, ERR_DOCUMENTS, "there is no status or no inventory");
    return 0;
}

/* ---- the secrets */

static struct version version_of(const struct envelope *e, bool opens)
{
    struct version v = {.number = e->generation, .opens = opens};
    hex_encode(BYTES_OF(e->id), v.id);
    WORDS_COPY(v.name, e->secret_name[0] != '\0' ? e->secret_name : v.id);
    return v;
}

static void add_version(struct checking *c, const struct envelope *e, bool opens)
{
    const struct version v = version_of(e, opens);
    buf_put(&c->versions, BYTES_OF_VALUE(v));
}

static bool is_closed_on_purpose(const struct document *status, const struct envelope *e)
{
    return revoked_is_withdrawn(status, e->owner, e->id, e->generation) ||
           revoked_is_removed_policy(status, bytes_str(e->policy_name));
}

/* A backup keeps the file from before the removal for a week, so the directory does not show what is set aside. */
static int move_if_set_aside(void *checking, const char *path, const char *name, struct err *err)
{
    const struct checking *c = checking;
    CLEANUP(buf_done) struct buf note = {};
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (file_read(path, NOTE_MAX, &note, NULL) != 0 || document_parse_note(buf_view(&note), path, &d, NULL) != 0)
        return 0;
    if (!document_type_info(d->type)->is_of_secret || shelf_team_check(c->merged.state.shelf, d, NULL) != ERR_REVOKED)
        return 0;

    const struct path directory = path_in(c->set_aside.text, BACKUP_ENVELOPES);
    return rename(path, path_in(directory.text, name).text) == 0 ? 0 : file_fault(path, errno, "renamed", err);
}

static int move_set_aside(struct checking *c, const char *scratch, struct err *err)
{
    c->set_aside = path_in(scratch, BACKUP_ASIDE);
    TRY(backup_directory_make(c->set_aside.text, err));
    TRY(backup_directory_make(path_in(c->set_aside.text, BACKUP_ENVELOPES).text, err));
    if (shelf_root(c->merged.state.shelf)->root.team_line_count == 0)
        return 0;
    return backup_directory_each_file(path_in(scratch, BACKUP_ENVELOPES).text, move_if_set_aside, c, err);
}

static int add_expected(void *arg, const struct indexed_envelope *found, struct err *)
{
    struct checking *c = arg;
    const struct envelope *e = &found->document->envelope;
    const struct remote_state *state = &c->merged.state;
    if (state->status_count == 0 || !is_closed_on_purpose(state->statuses[0], e))
        add_version(c, e, false);
    return 0;
}

static int check_opens(const struct checking *c, const struct document *d, bool is_current, struct err *err)
{
    const struct envelope *e = &d->envelope;
    if (payload_is_on_nodes(e) && !backup_damage_has_intact(&c->result->damage, e->payload_hash))
        return err_set(err, ERR_NOT_FOUND, "no backup has its large value");
    if (c->keys != NULL && c->keys->is_lost(c->keys->arg, d, is_current))
        return err_set(err, ERR_NOT_FOUND, "the backup lacks its key");

    const struct shelf *shelf = c->merged.state.shelf;
    const struct impact_state state = {.roster = shelf_roster(shelf), .status = shelf_last_status(shelf)};
    const struct document *policy = shelf_policy_in_force(shelf, bytes_str(e->policy_name));
    if (policy == NULL)
        return err_set(err, ERR_NOT_FOUND, "the backups have no policy %s in force", e->policy_name);
    return impact_opens_repaired(&state, policy, d, err);
}

static int add_if_it_opens(void *arg, const struct indexed_envelope *found, struct err *)
{
    if (check_opens(arg, found->document, true, &(struct err){0}) == 0)
        add_version(arg, &found->document->envelope, true);
    return 0;
}

/* Without its record, no version of a secret is known to be the current one. */
static void add_lost_files(struct checking *c)
{
    const struct buf *lost = &c->result->damage.lost;
    const struct backup_entry *entries = (const void *)lost->p;
    for (size_t i = 0; i < lost->len / sizeof(*entries); i++) {
        const struct backup_entry *e = &entries[i];
        const bool is_unknown = str_equal(e->type, "record") || e->version == 0;
        struct version v = {.number = is_unknown ? UINT64_MAX : e->version};
        memcpy(v.id, e->id, sizeof(v.id));
        memcpy(v.name, e->name, sizeof(v.name));
        if (e->id[0] != '\0')
            buf_put(&c->versions, BYTES_OF_VALUE(v));
    }
}

/* Each secret's highest version comes first. */
static int compare_numbers(const void *x, const void *y)
{
    const struct version *a = x, *b = y;
    if (!str_equal(a->id, b->id))
        return strcmp(a->id, b->id);
    return (a->number < b->number) - (a->number > b->number);
}

static int compare_versions(const void *x, const void *y)
{
    const struct version *a = x, *b = y;
    const int order = compare_numbers(a, b);
    return order != 0 ? order : b->opens - a->opens;
}

static void count_secrets(const struct checking *c)
{
    struct version *versions = (void *)c->versions.p;
    const size_t count = c->versions.len / sizeof(*versions);
    if (count > 0)
        qsort(versions, count, sizeof(*versions), compare_versions);

    for (size_t i = 0; i < count; i++) {
        if (i > 0 && str_equal(versions[i].id, versions[i - 1].id))
            continue;
        if (versions[i].opens) {
            c->result->secret_count++;
        } else {
            c->result->lost_count++;
            buf_printf(&c->result->lost, "%s\n", versions[i].name);
        }
    }
}

/* This is only a notice. The network may have lost the version too, and then no backup would ever pass. */
static int notice_if_lost(void *checking, const struct stored_version *stored, struct err *)
{
    struct checking *c = checking;
    const struct version v = version_of(&stored->envelope->envelope, false);
    const size_t count = c->versions.len / sizeof(v);
    if (count > 0 && bsearch(&v, c->versions.p, count, sizeof(v), compare_numbers) != NULL)
        return 0;

    struct err why = {0};
    if (check_opens(c, stored->envelope, false, &why) == 0)
        return 0;

    if (c->other_lost_count++ < NOTICED_MAX)
        buf_printf(&c->result->damage.notices,
                   "version %" PRIu64 " of %s, which is not current, would not open after a restore: %s\n", v.number,
                   v.name, why.text);
    return 0;
}

static int check_other_versions(struct checking *c, struct loader files, struct err *err)
{
    files.shelf = c->merged.state.shelf;
    TRY(versions_each(&(struct versions_query){.files = &files, .arg = c}, notice_if_lost, err));

    WORDS_COPY(files.directory, c->set_aside.text);
    TRY(versions_each(&(struct versions_query){.files = &files, .arg = c}, notice_if_lost, err));

    if (c->other_lost_count > NOTICED_MAX)
        buf_printf(&c->result->damage.notices, "%zu more versions that are not current would not open either\n",
                   c->other_lost_count - NOTICED_MAX);
    return 0;
}

static int check(struct checking *c, const char *directory, const char *scratch, struct err *err)
{
    struct backup_damage *damage = &c->result->damage;
    const struct path links = path_in(scratch, BACKUP_ENVELOPES);
    TRY(backup_directory_make(links.text, err));
    TRY(backup_damage_find(directory, links.text, damage, err));
    add_lost_files(c);
    buf_put(&damage->faults, buf_view(&damage->left_out));

    struct err why = {0};
    const bool has_documents = merge_documents(c, directory, scratch, &why) == 0;
    if (why.code == ERR_IO) /* such as a full $TMPDIR, which says nothing about the backup */
        return err_set(err, ERR_IO, "the backup could not be checked: %s", why.text);
    if (has_documents)
        TRY(move_set_aside(c, scratch, err));
    else
        buf_printf(&damage->faults, "the documents cannot be restored from these backups alone: %s\n", why.text);

    /* The first pass verifies nothing, so it also finds the secrets whose policy is lost. The merged roots
     * in the directory show which holders may sign a removal. */
    CLEANUP(envelope_index_done) struct envelope_index index = {.is_quiet = true};
    struct loader files = {.shelf = NULL};
    WORDS_COPY(files.directory, scratch);
    TRY(envelope_index_add(&index, &files, ENVELOPE_INDEX_DIRECTORY, err));
    TRY(envelope_index_each(&index, NULL, NULL, add_expected, c, err));
    if (has_documents)
        TRY(envelope_index_each(&index, c->merged.state.shelf, NULL, add_if_it_opens, c, err));

    count_secrets(c);
    if (!buf_ok(&c->versions) || !buf_ok(&c->result->lost))
        return err_nomem(err);
    return has_documents ? check_other_versions(c, files, err) : 0;
}

int backup_check(const char *directory, const struct backup_token_keys *keys, struct backup_check *ret, struct err *err)
{
    *ret = (struct backup_check){.secret_count = 0};
    buf_init(&ret->lost, BACKUP_LIST_MAX);

    const char *temporary = getenv("TMPDIR");
    struct path scratch = path_in(temporary != NULL ? temporary : "/tmp", "enfilade-check-XXXXXX");
    if (mkdtemp(scratch.text) == NULL)
        return file_fault(scratch.text, errno, "created", err);
    alloc_remove_on_exit(scratch.text);

    struct checking c = {.result = ret, .keys = keys, .versions.max = 2 * BACKUP_LIST_MAX};
    int rc = check(&c, directory, scratch.text, err);

    buf_done(&c.versions);
    restore_merge_done(&c.merged);
    document_unref(c.root);
    file_remove_tree(scratch.text);
    return rc;
}

void backup_check_done(struct backup_check *c)
{
    backup_damage_done(&c->damage);
    buf_done(&c->lost);
}

/* ---- reporting */

static void print_lines(const char *lead, const struct buf *lines)
{
    struct cursor rest = {buf_view(lines)};
    for (struct bytes line; cursor_line(&rest, &line) == 0;) {
        CLEANUP(buf_done) struct buf text = {.max = 4 * line.len + 1};
        buf_printable(&text, line);
        (void)fprintf(stderr, "enfilade: %s%.*s\n", lead, (int)text.len, text.len > 0 ? (const char *)text.p : "");
    }
}

void backup_check_print(const struct backup_check *c)
{
    print_lines("notice: ", &c->damage.notices);
    print_lines("warning: ", &c->damage.faults);
    print_lines("warning: this secret would not come back as it was: ", &c->lost);
}

/* Finding the secrets takes much longer than checking the files, so this does it only if there is a fault. */
static int print_damage(const char *directory, const struct backup_damage *damage, struct buf *report, struct err *err)
{
    if (damage->faults.len == 0) {
        print_lines("notice: ", &damage->notices);
        print_lines("warning: ", &damage->left_out);
        return 0;
    }

    CLEANUP(backup_check_done) struct backup_check c;
    int rc = backup_check(directory, NULL, &c, err);
    if (rc == 0)
        backup_check_print(&c);

    struct cursor names = {buf_view(&c.lost)};
    for (struct bytes name; cursor_line(&names, &name) == 0;)
        buf_printf(report, "%.*s would not come back as it was\n", PRINTF_BYTES(name));
    buf_put(report, buf_view(&damage->faults));
    return rc;
}

static bool were_accepted(const char *directory, const struct buf *faults)
{
    CLEANUP(buf_done) struct buf accepted;
    bool has_all = file_read(path_in(directory, ACCEPTED_FILE).text, BACKUP_LIST_MAX, &accepted, NULL) == 0;

    struct cursor rest = {buf_view(faults)};
    for (struct bytes line; has_all && cursor_line(&rest, &line) == 0;)
        has_all = accepted.len > 0 && memmem(accepted.p, accepted.len, line.p, line.len) != NULL;
    return has_all;
}

static bool is_acceptable(const char *directory, const struct backup_damage *damage, enum backup_use use)
{
    if (damage->faults.len == 0)
        return true;
    if (use == BACKUP_FOR_IMPORT)
        return !damage->may_go_back;
    return use == BACKUP_FOR_HOST && were_accepted(directory, &damage->faults);
}

int backup_check_require(const char *directory, enum backup_use use, bool is_allowed, struct err *err)
{
    CLEANUP(backup_damage_done) struct backup_damage damage = {0};
    TRY(backup_damage_find(directory, NULL, &damage, err));

    CLEANUP(buf_done) struct buf report = {.max = BACKUP_LIST_MAX};
    TRY(print_damage(directory, &damage, &report, err));

    if (!is_allowed && !is_acceptable(directory, &damage, use))
        return err_set(
            err, ERR_INTEGRITY,
            "the backups in %s are incomplete. Copy them again or add another node's backup, and repeat this "
            "command. Add --" BACKUP_CHECK_OPTION " to accept the losses that it has listed",
            directory);
    if (use != BACKUP_FOR_PLAN)
        return 0;

    /* Record what the planner has accepted. Each host compares its own copy of the backups with that. */
    const struct path accepted = path_in(directory, ACCEPTED_FILE);
    buf_put(&report, buf_view(&damage.left_out));
    if (report.len > 0)
        return backup_directory_write(accepted.text, buf_view(&report), err);
    (void)remove(accepted.text);
    return 0;
}

void backup_check_describe(const char *change_file, struct change_words *w)
{
    const char *slash = strrchr(change_file, '/');
    const int directory_len = slash != NULL ? (int)(slash + 1 - change_file) : 0;
    struct path accepted;
    (void)snprintf(accepted.text, sizeof(accepted.text), "%.*s" ACCEPTED_FILE, directory_len, change_file);

    CLEANUP(buf_done) struct buf report;
    (void)!file_read(accepted.text, BACKUP_LIST_MAX, &report, NULL);
    struct cursor rest = {buf_view(&report)};
    struct bytes line;
    for (size_t i = 0; i < DESCRIBED_MAX && cursor_line(&rest, &line) == 0; i++)
        change_words_add(w, WORDS_SECRETS, "The backups are incomplete: %.*s.", PRINTF_BYTES(line));
    if (rest.left.len > 0)
        change_words_add(w, WORDS_SECRETS, "%s lists more such losses.", accepted.text);
}
