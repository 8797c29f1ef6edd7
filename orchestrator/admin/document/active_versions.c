/* active_versions: copies of documents in files that are named by their hash. */
#include "orchestrator/admin/document/active_versions.h"
#include "common/base/file.h"
#include "common/documents/folder.h"
#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define COPIES ".in-force" /* hidden, so that no reader of the folder and no `*` takes it */

struct status_entry *active_versions_entry(const struct status *s, enum document_type type, const char *name)
{
    for (size_t i = 0; i < s->document_count; i++)
        if (s->documents[i].type == type && strcmp(s->documents[i].name, name) == 0)
            return &s->documents[i];
    return NULL;
}

static bool copy_path(const char *documents, const uint8_t hash[HASH_LEN], char ret[PATH_MAX])
{
    char hex[2 * HASH_LEN + 1];
    hex_encode(BYTES(hash, HASH_LEN), hex);
    return snprintf(ret, PATH_MAX, "%s/" COPIES "/%s", documents, hex) < PATH_MAX;
}

/* ---- finding */

struct search {
    const struct shelf *shelf;
    const struct status_entry *entry;
    struct bytes note;
    struct document *found;
};

static void open_under(void *arg, struct document *root)
{
    struct search *q = arg;
    if (q->found == NULL && root->type == DOCUMENT_ROOT &&
        document_open(q->note, (struct document_trust){.root = root}, COPIES, &q->found, NULL) != 0)
        q->found = NULL;
}

/* Returns 1 when it is found, which ends folder_each. */
static int try_note(void *arg, const char *path, struct bytes note, const struct err *unread)
{
    struct search *q = arg;
    struct bytes text;
    uint8_t hash[HASH_LEN];
    (void)path;
    if (unread != NULL || note_text(note, &text, NULL) != 0)
        return 0;
    sha256(text, hash);
    q->note = note;
    if (memcmp(hash, q->entry->hash, HASH_LEN) == 0)
        shelf_each(q->shelf, open_under, q);
    if (q->found != NULL && !status_entry_names(q->entry, q->found)) {
        document_unref(q->found);
        q->found = NULL;
    }
    return q->found != NULL;
}

struct document *named_find(const struct shelf *s, const char *documents, const struct status_entry *e)
{
    struct document *held = e != NULL ? shelf_find_hash(s, e->type, e->hash) : NULL;
    struct search q = {.shelf = s, .entry = e};
    char path[PATH_MAX];
    struct buf note;
    if (held != NULL)
        return document_ref(held);
    if (e == NULL || documents == NULL || !copy_path(documents, e->hash, path))
        return NULL;
    if (file_read(path, NOTE_MAX, &note, NULL) == 0)
        (void)try_note(&q, path, buf_view(&note), NULL);
    buf_done(&note);
    if (q.found == NULL)
        (void)!folder_each(documents, try_note, &q, NULL);
    return q.found;
}

/* ---- keeping */

static void write_unless_there(const char *path, struct bytes note)
{
    struct buf there;
    if (file_read(path, NOTE_MAX, &there, NULL) != 0 || !bytes_equal(buf_view(&there), note))
        (void)!file_write(path, note, 0644, NULL);
    buf_done(&there);
}

static bool names_hash(const struct document *status, const uint8_t hash[HASH_LEN])
{
    for (size_t i = 0; status != NULL && i < status->status.document_count; i++)
        if (memcmp(status->status.documents[i].hash, hash, HASH_LEN) == 0)
            return true;
    return false;
}

/* Those of the shelf's last status stay too, in case the next one is never published. */
static void remove_others(const char *folder, const struct document *status, const struct document *last)
{
    DIR *dir = opendir(folder);
    uint8_t hash[HASH_LEN];
    if (dir == NULL)
        return;
    for (const struct dirent *e = readdir(dir); e != NULL; e = readdir(dir))
        if (hex_decode(bytes_str(e->d_name), hash, HASH_LEN) == 0 && !names_hash(status, hash) &&
            !names_hash(last, hash))
            (void)unlinkat(dirfd(dir), e->d_name, 0);
    (void)closedir(dir);
}

void active_versions_save(const struct shelf *s, const char *documents, const struct document *status)
{
    char folder[PATH_MAX], path[PATH_MAX];
    if (documents == NULL || status == NULL || snprintf(folder, sizeof(folder), "%s/" COPIES, documents) >= PATH_MAX ||
        file_make_folder(folder, 0755, NULL) != 0)
        return;
    for (size_t i = 0; i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        const struct document *d = shelf_find_hash(s, e->type, e->hash);
        if (d != NULL && (e->type == DOCUMENT_ROSTER || e->type == DOCUMENT_POLICY) &&
            copy_path(documents, e->hash, path))
            write_unless_there(path, d->note);
    }
    remove_others(folder, status, shelf_last_status(s));
}

struct other_file {
    const char *path;
    const struct document *document;
};

static int is_other_file(void *arg, const char *path, struct bytes note, const struct err *unread)
{
    const struct other_file *o = arg;
    struct bytes text;
    return unread == NULL && strcmp(path, o->path) != 0 && note_text(note, &text, NULL) == 0 &&
           bytes_equal(text, o->document->text);
}

/* If somebody took the newer version away, the file at `path` is the only one with this policy. */
static bool has_other_file(const char *folder, const char *path, const struct document *d)
{
    return access(path, F_OK) == 0 && folder_each(folder, is_other_file, &(struct other_file){path, d}, NULL) == 1;
}

/* A new root may have given the policy role to other keys. */
static bool still_holds(const struct shelf *s, const struct document *d)
{
    struct search q = {.note = d->note};
    open_under(&q, shelf_find(s, DOCUMENT_ROOT, BYTES_NONE));
    bool holds = q.found != NULL;
    document_unref(q.found);
    return holds;
}

void active_versions_serve(const struct shelf *s, const char *documents, const struct document *status,
                           const char *folder)
{
    char path[PATH_MAX];
    for (size_t i = 0; folder != NULL && status != NULL && i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        const struct document *newest = e->type == DOCUMENT_POLICY ? shelf_find(s, e->type, bytes_str(e->name)) : NULL;
        if (newest == NULL || snprintf(path, sizeof(path), "%s/policy-%s.in-force.note", folder, e->name) >= PATH_MAX)
            continue;
        struct document *d = newest->version > e->version ? named_find(s, documents, e) : NULL;
        bool is_needed = d != NULL && still_holds(s, d);
        if (is_needed)
            write_unless_there(path, d->note);
        else if (has_other_file(folder, path, newest))
            (void)remove(path);
        document_unref(d);
    }
}
