/* data_order: gives each path a rank, and sorts them. */
#include "orchestrator/admin/commands/host/data_order.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdlib.h>
#include <string.h>

#define PATHS_MAX ((size_t)1 << 24)

struct ranked_path {
    uint64_t rank;
    const char *path, *name;
};

struct ranking {
    struct buf paths; /* struct ranked_path */
    struct arena memory;
};

static void ranking_done(struct ranking *r)
{
    buf_done(&r->paths);
    arena_done(&r->memory);
}

static int add(struct ranking *r, uint64_t rank, const char *path, const char *name, struct err *err)
{
    const struct ranked_path p = {rank, alloc_text(&r->memory, path), alloc_text(&r->memory, name)};
    buf_put(&r->paths, BYTES_OF_VALUE(p));
    return buf_ok(&r->paths) ? 0 : err_nomem(err);
}

static int add_backup(void *ranking, const char *path, const char *name, struct err *err)
{
    const uint64_t saved_ms = max_u64(backup_directory_read_time(path_in(path, BACKUP_LISTED).text),
                                      backup_directory_read_time(path_in(path, BACKUP_AS_OF).text));
    return add(ranking, UINT64_MAX - saved_ms, path, name, err);
}

/* The visit reports a file that cannot be read. */
static int add_file(void *ranking, const char *path, const char *name, struct err *err)
{
    CLEANUP(buf_done) struct buf note = {};
    struct document_claim claim;
    const bool is_read =
        file_read(path, NOTE_MAX, &note, NULL) == 0 && document_peek(buf_view(&note), &claim, NULL) == 0;
    return add(ranking, is_read ? claim.version : 0, path, name, err);
}

static int compare_paths(const void *x, const void *y)
{
    const struct ranked_path *a = x, *b = y;
    if (a->rank != b->rank)
        return a->rank < b->rank ? -1 : 1;
    return strcmp(a->path, b->path);
}

static int visit_sorted(const struct ranking *r, backup_directory_visit visit, void *arg, struct err *err)
{
    struct ranked_path *paths = (void *)r->paths.p;
    const size_t count = r->paths.len / sizeof(*paths);
    if (count > 0)
        qsort(paths, count, sizeof(*paths), compare_paths);

    for (size_t i = 0; i < count; i++)
        TRY(visit(arg, paths[i].path, paths[i].name, err));
    return 0;
}

int data_order_each_backup(const char *directory, backup_directory_visit visit, void *arg, struct err *err)
{
    CLEANUP(ranking_done) struct ranking r = {.paths.max = PATHS_MAX * sizeof(struct ranked_path)};
    TRY(backup_directory_each_backup(directory, add_backup, &r, err));
    return visit_sorted(&r, visit, arg, err);
}

int data_order_each_file(const char *directory, backup_directory_visit visit, void *arg, struct err *err)
{
    CLEANUP(ranking_done) struct ranking r = {.paths.max = PATHS_MAX * sizeof(struct ranked_path)};
    TRY(backup_directory_each_file(directory, add_file, &r, err));
    return visit_sorted(&r, visit, arg, err);
}
