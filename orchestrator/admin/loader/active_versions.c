/* active_versions: stores and finds copies of documents in files that are named by their hash. */
#include "orchestrator/admin/loader/active_versions.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/value_text.h"
#include "common/documents/folder.h"
#include "orchestrator/client/remote/remote_policies.h"
#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define COPIES ".in-force" /* hidden, so that directory readers and the shell's `*` ignore it */

struct status_entry *active_versions_entry(const struct status *s, enum document_type type, const char *name)
{
    return status_find_entry(s, type, bytes_str(name));
}

static bool copy_path(const char *documents, const uint8_t hash[HASH_LEN], char ret[PATH_MAX])
{
    return snprintf(ret, PATH_MAX, "%s/" COPIES "/%s", documents, hex_text(BYTES(hash, HASH_LEN)).text) < PATH_MAX;
}

/* ---- finding */

struct search {
    const struct loader *loader;
    const struct status_entry *entry;
    struct document *found;
};

/* Returns 1 when it is found, which ends folder_each. */
static int try_note(void *arg, const char *, struct bytes note, const struct err *unread)
{
    struct search *q = arg;
    struct document *d = NULL;
    uint8_t hash[HASH_LEN];
    if (unread != NULL || note_hash(note, hash, NULL) != 0)
        return 0;

    if (!hash_equal(hash, q->entry->hash) || loader_verify(q->loader, note, COPIES, &d, NULL) != 0)
        return 0;

    if (status_entry_names(q->entry, d))
        q->found = d;
    else
        document_unref(d);
    return q->found != NULL;
}

static void search_directory(struct search *q, const char *directory)
{
    char path[PATH_MAX];
    CLEANUP(buf_done) struct buf note = {0};
    if (q->found != NULL || directory == NULL || directory[0] == '\0')
        return;
    if (!copy_path(directory, q->entry->hash, path))
        return;

    if (file_read(path, NOTE_MAX, &note, NULL) == 0)
        (void)try_note(q, path, buf_view(&note), NULL);

    /* All policies of a cache are on the shelf, and a status may name hundreds that do not exist. */
    const bool is_cached_policy = q->loader->remote != NULL && q->entry->type == DOCUMENT_POLICY;
    if (q->found == NULL && !is_cached_policy)
        (void)!folder_each(directory, try_note, q, NULL);
}

struct document *active_versions_find(const struct loader *l, const struct status_entry *e)
{
    struct search q = {.loader = l, .entry = e};
    if (e == NULL)
        return NULL;

    struct document *held = shelf_find_hash(l->shelf, e->type, e->hash);
    if (held != NULL)
        return document_ref(held);

    if (e->type == DOCUMENT_POLICY && l->remote != NULL && remote_policies_omit(l->remote, bytes_str(e->name)))
        return NULL;

    search_directory(&q, l->extra_directory);
    search_directory(&q, l->directory);
    return q.found;
}

/* ---- saving */

static void write_if_changed(const char *path, struct bytes note)
{
    CLEANUP(buf_done) struct buf there;
    if (file_read(path, NOTE_MAX, &there, NULL) != 0 || !bytes_equal(buf_view(&there), note))
        (void)!file_write(path, note, 0644, NULL);
}

static bool names_hash(const struct document *status, const uint8_t hash[HASH_LEN])
{
    if (status == NULL)
        return false;

    for (size_t i = 0; i < status->status.document_count; i++)
        if (hash_equal(status->status.documents[i].hash, hash))
            return true;
    return false;
}

/* The copies for the shelf's last status are kept too, in case the next status is never published. */
static void remove_others(const char *directory, const struct document *status, const struct document *last)
{
    DIR *dir = opendir(directory);
    uint8_t hash[HASH_LEN];
    if (dir == NULL)
        return;

    for (const struct dirent *e = readdir(dir); e != NULL; e = readdir(dir))
        if (hex_decode(bytes_str(e->d_name), hash, HASH_LEN) == 0 && !names_hash(status, hash) &&
            !names_hash(last, hash))
            (void)unlinkat(dirfd(dir), e->d_name, 0);
    (void)closedir(dir);
}

void active_versions_save(const struct loader *l, const struct document *status)
{
    const struct shelf *s = l->shelf;
    const char *documents = l->directory;
    char directory[PATH_MAX], path[PATH_MAX];
    if (documents[0] == '\0' || status == NULL)
        return;
    if (snprintf(directory, sizeof(directory), "%s/" COPIES, documents) >= PATH_MAX ||
        file_make_folder(directory, 0755, NULL) != 0)
        return;

    for (size_t i = 0; i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        const struct document *d = shelf_find_hash(s, e->type, e->hash);
        bool is_copied = e->type == DOCUMENT_ROSTER || e->type == DOCUMENT_POLICY;
        if (d != NULL && is_copied && copy_path(documents, e->hash, path))
            write_if_changed(path, d->note);
    }

    if (!remote_policies_are_partial(s))
        remove_others(directory, status, shelf_last_status(s));
}

struct other_file {
    const char *path;
    const struct document *document;
};

static int is_other_file(void *arg, const char *path, struct bytes note, const struct err *unread)
{
    const struct other_file *o = arg;
    struct bytes text;
    return unread == NULL && !str_equal(path, o->path) && note_text(note, &text, NULL) == 0 &&
           bytes_equal(text, o->document->text);
}

/* If the newer version was removed, the file at `path` is the only copy of this policy. */
static bool has_other_file(const char *directory, const char *path, const struct document *d)
{
    return access(path, F_OK) == 0 && folder_each(directory, is_other_file, &(struct other_file){path, d}, NULL) == 1;
}

/* A new root may have given the policy role to other keys. */
static bool verifies_under_newest_root(const struct shelf *s, const struct document *d)
{
    const struct document_trust trust = {.root = shelf_root(s)};
    CLEANUP_POINTER(document_unref) struct document *verified = NULL;
    return document_open(d->note, trust, COPIES, &verified, NULL) == 0;
}

void active_versions_serve(const struct loader *l, const char *directory)
{
    const struct shelf *s = l->shelf;
    const struct document *status = shelf_last_status(s);
    if (status == NULL)
        return;

    char path[PATH_MAX];
    for (size_t i = 0; i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        const struct document *newest = e->type == DOCUMENT_POLICY ? shelf_find(s, e->type, bytes_str(e->name)) : NULL;
        if (newest == NULL ||
            snprintf(path, sizeof(path), "%s/policy-%s.in-force.note", directory, e->name) >= PATH_MAX)
            continue;

        CLEANUP_POINTER(document_unref)
        struct document *d = newest->version > e->version ? active_versions_find(l, e) : NULL;
        bool is_needed = d != NULL && verifies_under_newest_root(s, d);
        if (is_needed)
            write_if_changed(path, d->note);
        else if (has_other_file(directory, path, newest))
            (void)remove(path);
    }
}
