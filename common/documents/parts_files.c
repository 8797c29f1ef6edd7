/* parts_files: writes the files of parts, and deletes those that no document names. */
#include "common/documents/parts_files.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* In bytes. If a directory's documents name more parts, nothing is deleted. */
#define NAMED_MAX ((size_t)256 * PARTS_MAX * HASH_LEN)

void parts_search_near(struct parts *p, const char *path)
{
    if (p != NULL)
        parts_dirs_add(&p->folders, parts_dir_of(path));
}

/* ---- adding */

static bool link_from_folders(const struct parts *p, const uint8_t hash[HASH_LEN], const char *path)
{
    for (size_t i = 0; i < PARTS_DIRS_MAX; i++) {
        CLEANUP(buf_done) struct buf from = {0};
        if (p->folders.at[i] == NULL || parts_path(p->folders.at[i], hash, &from, NULL) != 0)
            continue;
        if (link(buf_cstr(&from), path) == 0)
            return true;
    }
    return false;
}

static int write_file(const struct parts *p, const uint8_t hash[HASH_LEN], const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, DOCUMENT_MAX);
    if (!parts_write_text(p, hash, &text) || !buf_ok(&text))
        return err_nomem(err);
    return file_write(path, buf_view(&text), 0644, err);
}

/* `number` is p->count for the index. */
static int save_one(struct parts *p, unsigned number, const char *folder, struct err *err)
{
    const bool is_index = number == p->count;
    const uint8_t *hash = is_index ? p->hash : p->hashes[number];
    CLEANUP(buf_done) struct buf path;
    TRY(parts_path(folder, hash, &path, err));

    bool exists = access(buf_cstr(&path), F_OK) == 0;
    if (!exists)
        exists = link_from_folders(p, hash, buf_cstr(&path));
    if (!exists) {
        if (!is_index)
            TRY(parts_load(p, number, err));
        TRY(write_file(p, hash, buf_cstr(&path), err));
    }

    /* The index is saved last, so one flush of the directory makes all hard links durable. */
    if (is_index)
        TRY(file_sync_folder(buf_cstr(&path), err));
    return 0;
}

/* ---- deleting */

static void add_named(const struct parts *p, struct buf *named)
{
    buf_put(named, BYTES_OF(p->hash));
    buf_put(named, BYTES(p->hashes, (size_t)p->count * HASH_LEN));
}

/* Adds the parts that a note or an unsigned draft names. Returns false if the file may name parts but cannot be
 * read. */
static bool add_named_by_file(const char *folder, const char *name, struct buf *named)
{
    char path[PATH_MAX];
    struct stat st;
    if (file_join(folder, name, path, sizeof(path), NULL) != 0 || stat(path, &st) != 0)
        return true;
    bool has_suffix = strstr(name, ".note") != NULL || strstr(name, ".yaml") != NULL || strstr(name, ".yml") != NULL;
    if (!S_ISREG(st.st_mode) || st.st_size > (off_t)NOTE_MAX || !has_suffix)
        return true;

    CLEANUP(buf_done) struct buf text = {0};
    CLEANUP_POINTER(parts_unref) struct parts *p = NULL;
    if (file_read(path, NOTE_MAX, &text, NULL) != 0 || parts_from_text(buf_view(&text), path, &p, NULL) != 0)
        return false;

    if (p != NULL && parts_add_file(p, folder, p->hash, NULL) == 0)
        add_named(p, named);
    return true;
}

static bool add_named_in(const char *folder, struct buf *named)
{
    DIR *dir = opendir(folder);
    if (dir == NULL)
        return false;

    bool is_known = true;
    for (struct dirent *e; is_known && (e = readdir(dir)) != NULL;)
        is_known = add_named_by_file(folder, e->d_name, named);
    (void)closedir(dir);
    return is_known && buf_ok(named);
}

/* `named` must be sorted. */
static bool is_unnamed_part(const char *name, const struct buf *named)
{
    const size_t digits = (size_t)2 * HASH_LEN;
    if (strlen(name) <= digits || !str_equal(name + digits, ".part"))
        return false;

    uint8_t hash[HASH_LEN];
    return hex_decode(BYTES(name, digits), hash, HASH_LEN) == 0 &&
           bsearch(hash, named->p, named->len / HASH_LEN, HASH_LEN, hash_compare) == NULL;
}

static void remove_others(const char *parts_folder, struct buf *named, uint64_t now_ms)
{
    DIR *dir = opendir(parts_folder);
    if (dir == NULL)
        return;

    qsort(named->p, named->len / HASH_LEN, HASH_LEN, hash_compare);
    for (struct dirent *e; (e = readdir(dir)) != NULL;) {
        struct stat st;
        if (!is_unnamed_part(e->d_name, named) || fstatat(dirfd(dir), e->d_name, &st, 0) != 0)
            continue;
        if ((uint64_t)st.st_mtime * 1000 + PARTS_GRACE_MS < now_ms)
            (void)unlinkat(dirfd(dir), e->d_name, 0); /* a failure only wastes space */
    }
    (void)closedir(dir);
}

static int save(struct parts *p, bool all, const char *folder, uint64_t now_ms, struct err *err)
{
    if (p == NULL)
        return 0;

    char inner[PATH_MAX];
    if (file_join(folder, PARTS_DIR, inner, sizeof(inner), NULL) != 0)
        return err_set(err, ERR_TOO_LONG, "%.200s: the path is too long", folder);
    parts_dirs_add(&p->folders, bytes_str(folder));
    TRY(parts_load_index(p, err));

    TRY(file_make_folder(inner, 0755, err));
    for (unsigned i = 0; i <= p->count; i++)
        if (all || i == p->count || p->at[i] != NULL)
            TRY(save_one(p, i, folder, err));

    /* Delete the parts that no document in the directory names, but only if all documents could be read. */
    CLEANUP(buf_done) struct buf named;
    buf_init(&named, NAMED_MAX);
    add_named(p, &named);
    if (add_named_in(folder, &named))
        remove_others(inner, &named, now_ms);
    return 0;
}

int parts_save(struct parts *p, const char *folder, uint64_t now_ms, struct err *err)
{
    return save(p, true, folder, now_ms, err);
}

int parts_save_loaded(struct parts *p, const char *folder, uint64_t now_ms, struct err *err)
{
    if (p == NULL || p->count == 0)
        return 0;
    return save(p, false, folder, now_ms, err);
}
