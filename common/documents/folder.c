/* folder: reads the documents of a folder. */
#include "common/documents/folder.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/prefix.h"
#include "common/documents/user_text.h"
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* ---- one file after the other */

static bool has_suffix(const char *name, const char *suffix)
{
    size_t n = strlen(name), s = strlen(suffix);
    return n > s && str_equal(name + n - s, suffix);
}

bool folder_is_document_name(const char *file_name)
{
    return file_name[0] != '.' && (has_suffix(file_name, ".note") || has_suffix(file_name, ".chain"));
}

static int visit_file(const char *folder, const char *name, folder_visit visit, void *arg)
{
    char path[PATH_MAX];
    struct err why = {0};
    int n = snprintf(path, sizeof(path), "%s/%s", folder, name);
    if (n <= 0 || n >= PATH_MAX) {
        (void)err_set(&why, ERR_TOO_LONG, "%.200s…: the path is too long", folder);
        return visit(arg, path, BYTES_NONE, &why);
    }

    CLEANUP(buf_done) struct buf text = {0};
    int rc = file_read(path, NOTE_MAX, &text, &why);

    /* Another process may have deleted the file after it was listed. */
    struct stat st;
    if (rc == ERR_NOT_FOUND && lstat(path, &st) != 0)
        return 0;
    return visit(arg, path, buf_view(&text), rc != 0 ? &why : NULL);
}

static int each_file(const char *path, const struct folder *filter, folder_visit visit, void *arg, struct err *err)
{
    DIR *dir = opendir(path);
    if (dir == NULL && errno == ENOENT)
        return err_set(err, ERR_NOT_FOUND, "%s: cannot be read: %s; check the path", path, strerror(errno));
    if (dir == NULL)
        return file_fault(path, errno, "read", err);

    int rc = 0;
    for (struct dirent *e; rc == 0 && (e = readdir(dir)) != NULL;) {
        const bool is_omitted = filter->omits_name != NULL && filter->omits_name(filter->arg, e->d_name);
        if (!is_omitted && folder_is_document_name(e->d_name))
            rc = visit_file(path, e->d_name, visit, arg);
    }
    (void)closedir(dir);
    return rc;
}

int folder_each(const char *path, folder_visit visit, void *arg, struct err *err)
{
    return each_file(path, &(struct folder){.count = 0}, visit, arg, err);
}

/* ---- a list of them */

void folder_done(struct folder *f)
{
    for (size_t i = 0; i < f->count; i++) {
        buf_done(&f->at[i]->note);
        free(f->at[i]);
    }
    free(f->at);
}

/* Appends a file that has no text yet. */
static int add_file(struct folder *f, const char *path, struct folder_file **ret, struct err *err)
{
    if (f->count == FOLDER_FILES_MAX)
        return err_set(err, ERR_FULL, "%s: more than %u documents; remove those that are no longer needed", path,
                       FOLDER_FILES_MAX);

    struct folder_file *file = calloc(1, sizeof(*file));
    struct folder_file **grown = realloc(f->at, (f->count + 1) * sizeof(*grown));
    if (grown != NULL)
        f->at = grown;
    if (file == NULL || grown == NULL) {
        free(file);
        return err_nomem(err);
    }

    buf_init(&file->note, NOTE_MAX);
    f->at[f->count++] = file;

    if (strlen(path) >= sizeof(file->path))
        return err_set(err, ERR_TOO_LONG, "%.200s…: the path is too long", path);
    memcpy(file->path, path, strlen(path) + 1);
    *ret = file;
    return 0;
}

static int read_claim(struct folder_file *file, struct err *err)
{
    TRY(user_text_check(buf_view(&file->note), file->path, err));
    int rc = document_peek(buf_view(&file->note), &file->claim, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", file->path);
    return 0;
}

int folder_add(struct folder *f, const char *path, struct err *err)
{
    struct folder_file *file = NULL;
    TRY(add_file(f, path, &file, err));
    TRY(file_read(path, NOTE_MAX, &file->note, err));
    return read_claim(file, err);
}

int folder_add_text(struct folder *f, const char *name, struct bytes text, struct err *err)
{
    struct folder_file *file = NULL;
    TRY(add_file(f, name, &file, err));
    buf_put(&file->note, text);
    if (!buf_ok(&file->note))
        return err_nomem(err);
    return read_claim(file, err);
}

struct reading {
    struct folder *folder;
    struct err *err;
};

/* Drops the file that was added last, if it is an envelope and the reader wants that. */
static bool skip_envelope(struct folder *f, struct bytes text, const struct err *why)
{
    if (f->skips_envelope == NULL || !bytes_start_with(text, "enfilade: envelope/"))
        return false;

    f->skips_envelope(why);
    buf_done(&f->at[--f->count]->note);
    free(f->at[f->count]);
    return true;
}

static int keep(void *arg, const char *path, struct bytes text, const struct err *unread)
{
    struct reading *r = arg;
    if (unread != NULL)
        return err_set(r->err, unread->code, "%s", unread->text);
    if (r->folder->omits_text != NULL && r->folder->omits_text(text))
        return 0;
    if (r->folder->omits_file != NULL && r->folder->omits_file(r->folder->arg, path, text))
        return 0;

    struct folder_file *file = NULL;
    TRY(add_file(r->folder, path, &file, r->err));
    buf_put(&file->note, text);
    if (!buf_ok(&file->note))
        return err_nomem(r->err);

    struct err why = {.code = 0};
    int rc = read_claim(file, &why);
    if (rc == 0)
        return 0;
    bool is_skipped = skip_envelope(r->folder, text, &why);
    if (!is_skipped)
        return err_set(r->err, rc, "%s", why.text);
    return 0;
}

int folder_read(const char *path, struct folder *ret, struct err *err)
{
    struct reading r = {.folder = ret, .err = err};
    int rc = each_file(path, ret, keep, &r, err);
    folder_sort(ret);
    return rc;
}

/* In this order, every document comes after those that verify it. */
static int compare_found(const void *a, const void *b)
{
    const struct folder_file *x = *(struct folder_file *const *)a, *y = *(struct folder_file *const *)b;
    if (x->claim.type != y->claim.type)
        return document_type_rank(x->claim.type) < document_type_rank(y->claim.type) ? -1 : 1;
    if (x->claim.version != y->claim.version)
        return x->claim.version < y->claim.version ? -1 : 1;
    return strcmp(x->path, y->path);
}

void folder_sort(struct folder *f)
{
    if (f->count > 1)
        qsort(f->at, f->count, sizeof(struct folder_file *), compare_found);
}
