/* alloc: reports a failed allocation through the dispatcher, and exits. */
#include "orchestrator/admin/base/alloc.h"
#include "common/base/file.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc_exit.h"
#include "orchestrator/cli/dispatch.h"
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#define RESERVE_LEN (1024u * 1024u) /* the exit needs memory for JSON, and to walk a directory */

static void *reserve;
static char temporary[PATH_MAX];
static void (*report_exit)(int code, const char *text);

void alloc_report_on_exit(void (*report)(int code, const char *text))
{
    report_exit = report;
}

void alloc_remove_on_exit(const char *path)
{
    WORDS_COPY(temporary, path);
}

static void *or_exit(void *allocated)
{
    if (reserve == NULL)
        reserve = malloc(RESERVE_LEN);
    if (allocated != NULL)
        return allocated;

    free(reserve);
    file_remove_tree(temporary);

    struct err err = {0};
    const int exit_code = dispatch_finish(err_nomem(&err), &err);
    if (report_exit != NULL)
        report_exit(err.code, err.text);
    (void)fflush(stdout);
    _exit(exit_code); /* exit() would tear down OpenSSL while other threads may use it */
}

void *alloc_zeroed(size_t count, size_t size)
{
    return or_exit(calloc(count > 0 ? count : 1, size));
}

void *alloc_resize(void *old, size_t count, size_t size)
{
    return or_exit(reallocarray(old, count > 0 ? count : 1, size));
}

void *alloc_in(struct arena *a, size_t count, size_t size)
{
    return or_exit(arena_alloc(a, count, size));
}

void *alloc_copy(struct arena *a, struct bytes data)
{
    void *copy = alloc_in(a, data.len + 1, 1);
    return data.len > 0 ? memcpy(copy, data.p, data.len) : copy;
}

char *alloc_text(struct arena *a, const char *text)
{
    return alloc_copy(a, bytes_str(text));
}
