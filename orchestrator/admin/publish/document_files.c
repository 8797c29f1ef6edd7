/* document_files: chooses file names, and writes parts and baselines before the document that needs them. */
#include "orchestrator/admin/publish/document_files.h"
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "common/base/yaml.h"
#include "common/documents/parts_files.h"
#include "orchestrator/client/path.h"
#include "orchestrator/documents/depot.h"
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

int document_files_save_parts(struct parts *p, const char *path, struct err *err)
{
    struct bytes in = parts_dir_of(path);
    struct stat st;
    char directory[PATH_MAX];
    if (stat(path, &st) == 0 && !S_ISREG(st.st_mode)) { /* a pipe or a terminal has no directory */
        if (p == NULL)
            return 0;
        return err_set(err, ERR_DOCUMENTS, "%s is not a regular file, so its parts cannot be stored next to it", path);
    }

    WORDS_COPY_BYTES(directory, in);
    return parts_save(p, directory, now_ms(), err);
}

int document_files_copy_parts(const struct shelf *s, struct bytes note, const char *from, const char *path,
                              struct err *err)
{
    CLEANUP_POINTER(parts_unref) struct parts *p = NULL;
    struct err why = {0};
    TRY(parts_from_text(note, path, &p, err));
    if (s != NULL)
        shelf_share_parts(s, p);
    if (from != NULL)
        parts_search_near(p, from);

    int rc = document_files_save_parts(p, path, &why);

    if (rc == ERR_DOCUMENTS)
        fprintf(stderr, "enfilade: warning: %s\n", why.text);
    if (rc != 0 && rc != ERR_DOCUMENTS)
        return err_set(err, rc, "%s", why.text);
    return 0;
}

int document_files_keep_baseline(const struct shelf *s, enum document_type type, const char *directory, struct err *err)
{
    const struct document *baseline = shelf_baseline(s, type);
    CLEANUP(buf_done) struct buf there = {0};
    char path[PATH_MAX];
    if (baseline == NULL || baseline == shelf_find(s, type, BYTES_NONE))
        return 0;

    int n = snprintf(path, sizeof(path), "%s/%s-step.note", directory, document_type_name(type));
    if (n < 0 || n >= PATH_MAX)
        return err_set(err, ERR_TOO_LONG, "%s: path too long", directory);

    bool is_saved = file_read(path, NOTE_MAX, &there, NULL) == 0 && bytes_equal(buf_view(&there), baseline->note);
    if (is_saved)
        return 0;

    TRY(document_files_copy_parts(s, baseline->note, NULL, path, err));
    return file_write(path, baseline->note, 0644, err);
}

/* Older roots, policies and envelopes may still be needed, so they are never overwritten. */
static struct path choose_path(const struct loader *l, const struct document *d, const char *directory)
{
    char name[3 * NAME_MAX_LEN];
    const char *type = document_type_name(d->type), *dash = d->name[0] != '\0' ? "-" : "";
    bool is_single = d->type != DOCUMENT_ROOT && d->name[0] == '\0';
    (void)snprintf(name, sizeof(name), "%s%s%s.note", type, dash, d->name);

    bool is_later_root = d->type == DOCUMENT_ROOT && d != l->pinned_root;
    if (!is_single && (path_exists(directory, name) || is_later_root))
        (void)snprintf(name, sizeof(name), "%s%s%s-%" PRIu64 "-%.8s.note", type, dash, d->name, d->version,
                       hex_text(BYTES(d->hash, 4)).text);
    return path_in(directory, name);
}

int document_files_add(const struct loader *l, const struct document *d, const char *directory, struct err *err)
{
    if (d->type == DOCUMENT_STATUS || d->type == DOCUMENT_INVENTORY)
        TRY(document_files_keep_baseline(l->shelf, d->type, directory, err));
    if (loader_path_of(l, d, directory) != NULL)
        return 0;

    const struct path path = choose_path(l, d, directory);
    TRY(document_files_copy_parts(l->shelf, d->note, NULL, path.text, err));
    return file_write(path.text, d->note, 0644, err);
}

struct adding {
    const struct loader *loader;
    const struct document *except;
    const char *directory;
    struct err *err;
    int rc;
};

static void add_one(void *arg, struct document *d)
{
    struct adding *a = arg;
    if (a->rc == 0 && d != a->except)
        a->rc = document_files_add(a->loader, d, a->directory, a->err);
}

int document_files_add_all(const struct loader *l, const struct document *except, const char *directory,
                           struct err *err)
{
    struct adding a = {l, except, directory, err, 0};
    shelf_each(l->shelf, add_one, &a);
    return a.rc;
}
