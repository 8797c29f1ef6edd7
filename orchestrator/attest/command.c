/* command: the attester that runs `PROGRAM ARG... FORMAT DIR`, with the value to bind on stdin. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "orchestrator/attest/child.h"
#include "orchestrator/attest/evidence_dir.h"
#include "orchestrator/attest/time_limit.h"
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>

#define ARGUMENTS_MAX 32
#define OWN_ATTESTER "enfilade-jwt"
#define MEASURE_MS 100 /* how often the size of a running program's output is checked */

struct command {
    const char *argv[ARGUMENTS_MAX + 3];
    size_t count;
    uint64_t timeout_ms;
};

static int command_open(const char *const *settings, void **ret, struct err *err)
{
    struct command c = {.timeout_ms = TIME_LIMIT_MS_DEFAULT};
    TRY(settings_number(settings, "timeout_ms", 1, TIME_LIMIT_MS_MAX, &c.timeout_ms, err));

    while (c.count <= ARGUMENTS_MAX && settings_at(settings, "command", c.count) != NULL) {
        c.argv[c.count] = settings_at(settings, "command", c.count);
        c.count++;
    }
    if (c.count == 0 || c.count > ARGUMENTS_MAX)
        return err_set(err, ERR_CONFIG, "needs `command: [PROGRAM, ARG...]`, with at most %d items", ARGUMENTS_MAX);

    struct command *copy = malloc(sizeof(*copy));
    if (copy == NULL)
        return err_nomem(err);
    *copy = c;
    *ret = copy;
    return 0;
}

static int collect(const char *folder, const char *format, struct buf *out, struct err *err)
{
    struct err why = {0};
    if (evidence_dir_read(folder, format, out, &why) != 0)
        return err_set(err, ERR_CONFIG, "its output: %s", why.text);
    return 0;
}

/* Keeps a program from filling the disk while it runs. */
static int check_size(const char *folder, const char *format, struct err *err)
{
    struct err why = {0};
    CLEANUP(buf_done) struct buf so_far = {.max = ATTEST_BYTES_MAX};
    int rc = evidence_dir_read(folder, format, &so_far, &why);
    if (rc == ERR_TOO_LONG)
        return err_set(err, ERR_CONFIG, "its output: %s", why.text);
    return 0;
}

static int await(struct child *child, const struct time_limit *limit, const char *folder, const char *format,
                 struct err *err)
{
    for (uint64_t measured_ms = 0; !child_has_ended(child, TIME_LIMIT_TICK_MS);) {
        TRY(time_limit_check(limit, err));
        if (time_limit_used_ms(limit) < measured_ms + MEASURE_MS)
            continue;
        TRY(check_size(folder, format, err));
        measured_ms = time_limit_used_ms(limit);
    }
    return 0;
}

/* The directory of an unpacked archive need not be on PATH, for example in an application's own container. The owner
 * matters, because anybody can create a file in a directory such as /tmp. */
static bool find_own_attester(char ret_path[PATH_MAX])
{
    char self[PATH_MAX];
    struct stat own, other;
    return realpath("/proc/self/exe", self) != NULL && stat(self, &own) == 0 &&
           snprintf(ret_path, PATH_MAX, "%s/" OWN_ATTESTER, dirname(self)) < PATH_MAX && lstat(ret_path, &other) == 0 &&
           other.st_uid == own.st_uid && other.st_mode == own.st_mode;
}

static int run(struct command c, const struct attest_job *job, const char *folder, struct err *err)
{
    struct time_limit limit = time_limit_start(c.timeout_ms, job->stop);
    struct bytes input = BYTES(job->bind, ATTEST_BIND_LEN);
    struct child child;
    char path[PATH_MAX];

    c.argv[c.count] = job->format;
    c.argv[c.count + 1] = folder;
    int rc = child_start(&child, c.argv, input, err);
    if (rc == ERR_CONFIG && str_equal(c.argv[0], OWN_ATTESTER) && find_own_attester(path)) {
        c.argv[0] = path;
        rc = child_start(&child, c.argv, input, err);
    }
    TRY(rc);

    rc = await(&child, &limit, folder, job->format, err);
    int status = child_stop(&child);

    if (rc != 0 || status == 0)
        return rc;
    return err_set(err, ERR_UNAVAILABLE, "%s %d%s%s", WIFEXITED(status) ? "exit code" : "signal",
                   WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status), child.message[0] != '\0' ? ": " : "",
                   child.message);
}

static int command_make(void *attester, const struct attest_job *job, struct buf *out, struct err *err)
{
    const struct command *c = attester;
    const char *tmp = secure_getenv("TMPDIR");
    char folder[PATH_MAX];
    if (tmp == NULL || tmp[0] != '/')
        tmp = "/tmp";

    (void)snprintf(folder, sizeof(folder), "%s/enfilade-evidence-XXXXXX", tmp);
    if (mkdtemp(folder) == NULL)
        return err_set(err, ERR_CONFIG, "cannot create a directory in %s: %s: set TMPDIR", tmp, strerror(errno));

    int rc = run(*c, job, folder, err);
    if (rc == 0)
        rc = collect(folder, job->format, out, err);
    file_remove_tree(folder);
    if (rc != 0)
        return err_wrap(err, rc, "format %s", job->format);
    return 0;
}

const struct attester_kind command_attester = {
    .name = "command",
    .source = "the program",
    .keys = "command, timeout_ms",
    .open = command_open,
    .make = command_make,
    .close = free,
};
