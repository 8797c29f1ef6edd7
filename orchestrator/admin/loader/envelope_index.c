/* envelope_index: keeps a sorted list of envelope headers, each with the location of its file. */
#include "orchestrator/admin/loader/envelope_index.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/base/yaml_scan.h"
#include "common/documents/folder.h"
#include "common/documents/owner_record.h"
#include "common/documents/repair.h"
#include "common/documents/revoked.h"
#include "common/documents/shelf_records.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "common/documents/team_lines.h"
#include "common/documents/user_text.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/remote/remote_envelopes.h"
#include "orchestrator/client/path.h"
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FIRST_PROGRESS_MS 1000u
#define PROGRESS_MS 5000u

struct envelope_index_entry {
    struct envelope_header header;
    size_t note_len;              /* of two copies of one envelope, the longer has more repair records */
    struct document *held;        /* a reference to a shelf's envelope or to a record, or NULL for a file */
    const char *directory, *name; /* concatenated, they are the file's path */
    bool is_named;                /* named by the user, so that damage is an error */
};

static bool is_progress_due(struct envelope_index *p)
{
    uint64_t now_ms = clock_system_monotonic_ms();
    if (p->progress_ms == 0)
        p->progress_ms = now_ms + FIRST_PROGRESS_MS;
    if (p->is_quiet || now_ms < p->progress_ms)
        return false;

    p->progress_ms = now_ms + PROGRESS_MS;
    return true;
}

static int skip_file(struct envelope_index *p, bool is_named, const struct err *why, struct err *err)
{
    if (is_named || why->code == ERR_NOMEM)
        return err_set(err, why->code, "%s", why->text);
    if (p->skipped_count == 0)
        p->first_skipped = *why;
    p->skipped_count++;
    return 0;
}

/* ---- adding */

static struct envelope_header header_of(const struct document *d)
{
    struct envelope_header c = {.generation = d->version, .issued_ms = d->issued_ms, .expires_ms = d->expires_ms};
    c.origin = d->envelope.origin;
    memcpy(c.id, d->envelope.id, sizeof(c.id));
    memcpy(c.owner, d->envelope.owner, sizeof(c.owner));
    return c;
}

static int add_item(struct envelope_index *p, const struct envelope_index_entry *item, struct err *err)
{
    if (p->count == ENVELOPE_INDEX_MAX)
        return err_set(err, ERR_FULL, "more than %u envelopes; remove the files of older versions", ENVELOPE_INDEX_MAX);

    if (p->count == p->size) {
        size_t size = p->size + p->size / 2 + 64;
        struct envelope_index_entry *at = alloc_resize(p->at, size, sizeof(*at));
        p->at = at;
        p->size = size;
    }

    p->at[p->count++] = *item;
    p->is_sorted = false;
    return 0;
}

struct adding {
    struct envelope_index *index;
    const char *directory; /* in the arena; the common prefix of the paths */
    bool is_named;
    size_t file_count;
    struct err *err;
    int rc;
};

int envelope_index_add_document(struct envelope_index *p, struct document *envelope, struct err *err)
{
    const struct envelope_index_entry item = {
        .header = header_of(envelope), .note_len = envelope->note.len, .held = envelope};
    TRY(add_item(p, &item, err));
    (void)document_ref(envelope);
    return 0;
}

static void add_held(void *arg, struct document *d)
{
    struct adding *a = arg;
    const char *policy = a->index->policy;
    if (a->rc != 0 || d->type != DOCUMENT_ENVELOPE)
        return;
    if (policy == NULL || str_equal(d->envelope.policy_name, policy))
        a->rc = envelope_index_add_document(a->index, d, a->err);
}

/* These keys come before the shares, so reading them costs a tenth of a full parse. */
static int read_head(struct bytes note, struct envelope_header *ret, name_text ret_policy, struct err *err)
{
    name_text id, owner, generation, issued, expires;
    const struct yaml_claim claims[] = {{"id", id, sizeof(id)},
                                        {"owner", owner, sizeof(owner)},
                                        {"generation", generation, sizeof(generation)},
                                        {"policy", ret_policy, sizeof(name_text)},
                                        {"issued", issued, sizeof(issued)},
                                        {"expires", expires, sizeof(expires)}};
    struct bytes text;

    TRY(note_text(note, &text, err));
    TRY(yaml_claims(text, claims, COUNT_OF(claims), err));

    TRY(text_hex(id, "id", ret->id, sizeof(ret->id), err));
    TRY(text_hex(owner, "owner", ret->owner, sizeof(ret->owner), err));
    TRY(text_u64(generation, "generation", 1, UINT64_MAX, &ret->generation, err));
    TRY(secret_version_read_origin(text, ret->generation, &ret->origin, err));
    TRY(text_time(issued, "issued", &ret->issued_ms, err));
    return text_time(expires, "expires", &ret->expires_ms, err);
}

/* It sorts before the envelopes of its secret. */
static int add_record(struct adding *a, const char *path, struct bytes note)
{
    struct envelope_index_entry item = {.header.origin = UINT64_MAX};
    struct err why = {.code = 0};
    int rc = document_open(note, (struct document_trust){.root = NULL}, path, &item.held, &why);
    if (rc == ERR_DOCUMENTS) /* a member has signed it, and envelope_index_check_signer decides */
        rc = document_parse_note(note, path, &item.held, &why);
    if (rc != 0)
        return skip_file(a->index, a->is_named, &why, a->err);

    memcpy(item.header.id, item.held->record.id, sizeof(item.header.id));
    memcpy(item.header.owner, item.held->record.owner, sizeof(item.header.owner));
    rc = add_item(a->index, &item, a->err);
    if (rc != 0)
        document_unref(item.held);
    return rc;
}

static bool is_about_teams(struct bytes note)
{
    if (loader_has_type(note, DOCUMENT_ROOT))
        return bytes_contain(note, "\n" TEAM_LINE);
    return loader_has_type(note, DOCUMENT_REMOVAL);
}

static int add_file(void *arg, const char *path, struct bytes note, const struct err *unread)
{
    struct adding *a = arg;
    struct envelope_index *p = a->index;
    struct envelope_index_entry item = {.note_len = note.len, .directory = a->directory, .is_named = a->is_named};
    struct err why = {.code = 0};
    name_text policy;

    a->file_count++;
    if (is_progress_due(p))
        (void)fprintf(stderr, "enfilade: %s: %zu files read\n", a->directory, a->file_count);

    if (unread != NULL || user_text_check(note, path, &why) != 0)
        return skip_file(p, a->is_named, unread != NULL ? unread : &why, a->err);
    if (loader_has_type(note, DOCUMENT_RECORD) && !p->visits_older)
        return add_record(a, path, note);
    if (is_about_teams(note))
        return folder_add(&p->team_files, path, a->err);
    if (!loader_has_type(note, DOCUMENT_ENVELOPE))
        return 0;

    if (read_head(note, &item.header, policy, &why) != 0) {
        (void)err_wrap(&why, why.code, "%s", path);
        return skip_file(p, a->is_named, &why, a->err);
    }
    if (p->policy != NULL && !str_equal(policy, p->policy))
        return 0;

    item.name = alloc_text(&p->memory, path + strlen(a->directory));
    return add_item(p, &item, a->err);
}

static int add_directory(struct envelope_index *p, const char *path, bool is_named, struct err *err)
{
    struct adding a = {.index = p, .directory = alloc_text(&p->memory, path), .is_named = is_named, .err = err};
    return folder_each(path, add_file, &a, err);
}

static int add_subdirectory(struct envelope_index *p, const char *directory, struct err *err)
{
    char path[PATH_MAX];
    if (file_join(directory, "envelopes", path, sizeof(path), NULL) != 0)
        return err_set(err, ERR_TOO_LONG, "%.200s…: the path is too long", directory);
    return path_is_directory(path) ? add_directory(p, path, false, err) : 0;
}

int envelope_index_add(struct envelope_index *p, const struct loader *l, unsigned scope, struct err *err)
{
    struct adding a = {.index = p, .err = err};
    if ((scope & ENVELOPE_INDEX_SHELF) != 0)
        shelf_each(l->shelf, add_held, &a);
    if (a.rc != 0 || l->directory[0] == '\0')
        return a.rc;

    if (l->remote != NULL && l->sync_error.code == 0 && l->source.beside == NULL)
        TRY(remote_envelopes_sync(l->remote, err));
    if ((scope & ENVELOPE_INDEX_DIRECTORY) != 0 && path_is_directory(l->directory))
        TRY(add_directory(p, l->directory, (scope & ENVELOPE_INDEX_STRICT) != 0, err));
    return add_subdirectory(p, l->directory, err);
}

int envelope_index_add_path(struct envelope_index *p, const char *path, struct err *err)
{
    if (path_is_directory(path)) {
        TRY(add_directory(p, path, true, err));
        return add_subdirectory(p, path, err);
    }

    struct adding a = {.index = p, .directory = "", .is_named = true, .err = err};
    CLEANUP(buf_done) struct buf note;
    TRY(file_read(path, NOTE_MAX, &note, err));
    return add_file(&a, path, buf_view(&note), NULL);
}

/* ---- iterating */

static int by_secret(const struct envelope_header *a, const struct envelope_header *b)
{
    int order = memcmp(a->id, b->id, sizeof(a->id));
    return order != 0 ? order : memcmp(a->owner, b->owner, sizeof(a->owner));
}

/* Sorts by secret, and then by origin and generation, highest first. On a tie the shelf's envelope comes first, because
 * it is already verified. */
static int compare_entries(const void *x, const void *y)
{
    const struct envelope_index_entry *a = x, *b = y;
    int order = by_secret(&a->header, &b->header);
    if (order != 0)
        return order;
    if (a->header.origin != b->header.origin)
        return a->header.origin > b->header.origin ? -1 : 1;
    if (a->header.generation != b->header.generation)
        return a->header.generation > b->header.generation ? -1 : 1;
    if (a->header.issued_ms != b->header.issued_ms)
        return a->header.issued_ms > b->header.issued_ms ? -1 : 1;
    if (a->note_len != b->note_len)
        return a->note_len > b->note_len ? -1 : 1;
    if (a->held != NULL || b->held != NULL)
        return (a->held == NULL) - (b->held == NULL);
    return strcmp(b->name, a->name);
}

static int open_note(const struct shelf *verifier, struct bytes note, const char *path, struct document **ret,
                     struct err *err)
{
    if (verifier == NULL)
        return document_parse_note(note, path, ret, err);

    struct document_claim claim;
    int rc = document_peek(note, &claim, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", path);

    static const uint8_t none[HASH_LEN]; /* it does not matter whether the shelf has the document */
    CLEANUP(shelf_judges_done) struct shelf_judges judges;
    if (!shelf_judges(verifier, &claim, none, &judges) || judges.policy_count == 0)
        return err_set(err, ERR_DOCUMENTS, "%s: its policy %s is missing", path, claim.policy);

    const struct document *policy = NULL;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(shelf_judges_open(&judges, note, path, &d, &policy, err));
    if (shelf_team_check(verifier, d, NULL) == ERR_REVOKED)
        return err_set(err, ERR_REVOKED, "%s: its signer has left the team", path);
    if (repair_apply(d, shelf_roster(verifier), shelf_last_status(verifier), ret) != 0)
        return err_nomem(err);
    return 0;
}

struct opened { /* one envelope, while it is being visited */
    struct indexed_envelope envelope;
    struct buf note;
    char path[PATH_MAX];
};

static int opened_init(struct opened *t, const struct envelope_index_entry *item, const struct shelf *verifier,
                       struct err *err)
{
    struct indexed_envelope *e = &t->envelope;
    if (item->held != NULL) {
        *e = (struct indexed_envelope){.document = document_ref(item->held), .note = item->held->note};
        return 0;
    }

    (void)snprintf(t->path, sizeof(t->path), "%s%s", item->directory, item->name);
    TRY(file_read(t->path, NOTE_MAX, &t->note, err));
    *e = (struct indexed_envelope){.note = buf_view(&t->note), .path = t->path};
    TRY(open_note(verifier, e->note, t->path, &e->document, err));
    assert(e->document != NULL);

    struct envelope_header now =
        e->document->type == DOCUMENT_ENVELOPE ? header_of(e->document) : (struct envelope_header){0};
    if (by_secret(&now, &item->header) != 0)
        return err_set(err, ERR_STALE, "%s: was replaced by another document while this command ran", t->path);
    return 0;
}

static void opened_done(struct opened *t)
{
    document_unref(t->envelope.document);
    buf_done(&t->note);
}

struct iteration {
    const struct shelf *verifier;
    envelope_index_filter wants;
    envelope_index_visit visit;
    void *arg;
};

static bool is_wanted(const struct iteration *s, struct envelope_header c)
{
    const struct document *status = s->verifier != NULL ? shelf_status(s->verifier) : NULL;
    if (s->wants != NULL && !s->wants(s->arg, &c))
        return false;
    return status == NULL || !revoked_is_withdrawn(status, c.owner, c.id, c.generation);
}

/* Without a pinned root, only the grants are proved, because they begin with the owner's own signature. */
static void load_teams(struct envelope_index *p)
{
    folder_sort(&p->team_files);
    for (size_t i = 0; i < p->team_files.count; i++) {
        const struct folder_file *file = p->team_files.at[i];
        enum shelf_outcome outcome;
        const struct document *d = NULL;
        if (p->teams != NULL || shelf_new(SHELF_COMMAND, file->claim.network, NULL, &p->teams) == 0)
            (void)!shelf_restore(p->teams, buf_view(&file->note), file->path, &outcome, &d, NULL);
    }
}

int envelope_index_check_signer(const struct envelope_index *p, const struct document *d, struct err *err)
{
    const struct team_signature s = team_signature_of(d);
    const struct document *root = p->teams != NULL ? shelf_root(p->teams) : NULL;
    bool may_sign = s.role == TEAM_FIRST_KEY || team_find_grant(root, s.team, s.name, s.key, s.role) != NULL;
    if (s.role == TEAM_NEW_OWNER && d->type == DOCUMENT_RECORD)
        may_sign = team_is_new_owner(root, s.team, s.name, s.key);

    if (!may_sign)
        return err_set(err, ERR_DOCUMENTS, "no root among the files lists its signer; add the network's newest root");
    if (root != NULL && shelf_team_check(p->teams, d, NULL) == ERR_REVOKED)
        return err_set(err, ERR_REVOKED, "its signer has left the team");
    return 0;
}

/* Returns how many of the items come before the first one that may be current, or all if the record closes that one. */
static size_t count_passed_over(const struct envelope_index *p, const struct envelope_index_entry *items, size_t count,
                                const struct shelf *verifier)
{
    const struct envelope_header *secret = &items[0].header;
    const struct document *record = verifier != NULL ? shelf_find_record(verifier, secret->owner, secret->id) : NULL;
    struct secret_state state;

    /* The records come first among the items. Find the one that counts. */
    size_t i = 0;
    for (; i < count && items[i].held != NULL && items[i].held->type == DOCUMENT_RECORD; i++)
        if (envelope_index_check_signer(p, items[i].held, NULL) == 0 && owner_record_replaces(items[i].held, record))
            record = items[i].held;

    (void)!secret_state_read(NULL, record, secret->owner, secret->id, &state, NULL);
    for (; i < count; i++) {
        const struct secret_version v = {items[i].header.generation, items[i].header.origin};
        if (secret_state_prefers(&state, v, (struct secret_version){0}))
            return secret_state_is_closed(&state, v) ? count : i;
    }
    return count;
}

/* items are the files of one secret. Only opening them shows which is the newest genuine one. */
static int visit_secret(struct envelope_index *p, const struct envelope_index_entry *items, size_t count,
                        const struct iteration *s, struct err *err)
{
    bool is_any_wanted = false;
    for (size_t i = 0; i < count && !is_any_wanted; i++)
        is_any_wanted = is_wanted(s, items[i].header);
    if (!is_any_wanted)
        return 0;

    for (size_t i = 0; i < count; i++) {
        CLEANUP(opened_done) struct opened t = {.envelope.document = NULL};
        struct err why = {.code = 0};
        why.code = opened_init(&t, &items[i], s->verifier, &why);
        if (why.code == 0 && p->verify != NULL && t.envelope.path != NULL)
            why.code = p->verify(s->arg, &t.envelope, &why);

        /* A file that does not verify is skipped, so that a forged one cannot hide a genuine one. */
        if (why.code != 0) {
            TRY(skip_file(p, items[i].is_named && why.code != ERR_REVOKED, &why, err));
            continue;
        }

        if (!is_wanted(s, header_of(t.envelope.document)))
            return 0;
        return s->visit(s->arg, &t.envelope, err);
    }
    return 0;
}

int envelope_index_each(struct envelope_index *p, const struct shelf *verifier, envelope_index_filter wants,
                        envelope_index_visit visit, void *arg, struct err *err)
{
    const struct iteration s = {verifier, wants, visit, arg};
    if (p->count > 1 && !p->is_sorted)
        qsort(p->at, p->count, sizeof(*p->at), compare_entries);
    p->is_sorted = true;
    load_teams(p);

    for (size_t first = 0, end = 0; first < p->count; first = end) {
        while (end < p->count && by_secret(&p->at[first].header, &p->at[end].header) == 0 &&
               (!p->visits_older || p->at[first].header.generation == p->at[end].header.generation))
            end++;
        if (!p->visits_older)
            first += count_passed_over(p, p->at + first, end - first, verifier);

        TRY(visit_secret(p, p->at + first, end - first, &s, err));
        if (is_progress_due(p))
            (void)fprintf(stderr, "enfilade: %zu of %zu envelopes processed\n", end, p->count);
    }

    if (p->skipped_count > 0)
        (void)fprintf(stderr, "enfilade: files skipped in the envelopes directory: %zu; the first: %s\n",
                      p->skipped_count, p->first_skipped.text);
    p->skipped_count = 0;
    return 0;
}

void envelope_index_done(struct envelope_index *p)
{
    for (size_t i = 0; i < p->count; i++)
        document_unref(p->at[i].held);
    free(p->at);
    folder_done(&p->team_files);
    shelf_free(p->teams);
    arena_done(&p->memory);
    *p = (struct envelope_index){.count = 0};
}

int envelope_index_each_of(const struct loader *l, envelope_index_filter wants, envelope_index_visit visit, void *arg,
                           struct err *err)
{
    CLEANUP(envelope_index_done) struct envelope_index p = {.count = 0};
    TRY(envelope_index_add(&p, l, ENVELOPE_INDEX_SHELF, err));
    return envelope_index_each(&p, l->shelf, wants, visit, arg, err);
}
