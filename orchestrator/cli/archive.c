/* archive: unpacks into a new private directory, checks the result, and then renames it.
 *
 * GNU tar keeps all writes inside an empty directory: it refuses names with "..", strips a leading slash, and creates
 * symbolic links that point outside only after all files ("Security" in its manual). */
#include "orchestrator/cli/archive.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/subprocess.h"
#include <errno.h>
#include <fts.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define MAGIC_OFFSET 257u /* of "ustar" in the first header (POSIX pax, "ustar Interchange Format") */

struct archive {
    struct subprocess tar;
    bool has_data;
    char target[PATH_MAX];
    char scratch[PATH_MAX + 16]; /* "" when packing */
    char content[PATH_MAX + 32]; /* inside scratch, whose mode the archive therefore cannot change */
};

/* tar gets no environment, because TAR_OPTIONS would change what it does. */
static int run_tar(struct archive *a, struct subprocess_options options, struct err *err)
{
    static const char *const environment[] = {NULL};
    options.environment = environment;

    const mode_t before = umask(077);
    int rc = subprocess_start(&options, &a->tar, err);
    (void)umask(before);
    if (rc != 0)
        return err_wrap(err, ERR_IO, "tar, which directories need");
    return 0;
}

/* `how` is FTS_LOGICAL to follow symbolic links, or FTS_PHYSICAL. Names from an archive are not printed. */
static int check_tree(char *directory, int how, struct err *err)
{
    FTS *tree = fts_open((char *[]){directory, NULL}, how | FTS_NOCHDIR, NULL);
    if (tree == NULL)
        return file_fault(directory, errno, "read", err);

    int rc = 0;
    for (const FTSENT *e; rc == 0 && (e = fts_read(tree)) != NULL;) {
        if (e->fts_info == FTS_F || e->fts_info == FTS_D || e->fts_info == FTS_DP)
            continue;
        if (how == FTS_PHYSICAL)
            rc = err_set(
                err, ERR_FORMAT,
                "the archive has a symbolic link, a special file or an unreadable directory, so it was not unpacked");
        else if (e->fts_errno != 0)
            rc = file_fault(e->fts_path, e->fts_errno, "read", err);
        else
            rc = err_set(err, ERR_USAGE, "%s is a special file, or a link that is broken or forms a cycle; remove it",
                         e->fts_path);
    }

    (void)fts_close(tree);
    return rc;
}

static int start_packing(struct archive *a, struct err *err)
{
    const char *const words[] = {
        "tar",         "--create",  "--file=-",  "--format=gnu",    "--dereference", "--hard-dereference",
        "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--no-unquote",  "--directory",
        a->target,     ".",         NULL};

    TRY(check_tree(a->target, FTS_LOGICAL, err));
    return run_tar(a, (struct subprocess_options){.words = words, .output = SUBPROCESS_OUTPUT_PIPE}, err);
}

static int prepare_unpacking(struct archive *a, struct err *err)
{
    struct stat st;
    if (lstat(a->target, &st) == 0)
        return err_set(err, ERR_USAGE, "%s exists; name a new directory", a->target);

    (void)snprintf(a->scratch, sizeof(a->scratch), "%s.XXXXXX", a->target);
    if (mkdtemp(a->scratch) == NULL) {
        a->scratch[0] = '\0';
        return file_fault(a->target, errno, "created", err);
    }

    (void)snprintf(a->content, sizeof(a->content), "%s/content", a->scratch);
    return file_make_folder(a->content, 0700, err);
}

static int archive_new(const char *directory, int (*start)(struct archive *a, struct err *err), struct archive **ret,
                       struct err *err)
{
    size_t len = strlen(directory);
    while (len > 1 && directory[len - 1] == '/')
        len--;
    if (len == 0 || len >= PATH_MAX)
        return err_set(err, ERR_USAGE, "the directory's name is empty or too long");

    struct archive *a = calloc(1, sizeof(*a));
    if (a == NULL)
        return err_nomem(err);
    memcpy(a->target, directory, len);

    int rc = start(a, err);
    if (rc != 0)
        archive_free(a);
    else
        *ret = a;
    return rc;
}

int archive_pack(const char *directory, struct archive **ret, struct err *err)
{
    return archive_new(directory, start_packing, ret, err);
}

int archive_unpack(const char *directory, struct archive **ret, struct err *err)
{
    return archive_new(directory, prepare_unpacking, ret, err);
}

int archive_fd(const struct archive *a)
{
    return a->tar.output;
}

static int not_an_archive(struct err *err)
{
    return err_set(err, ERR_USAGE, "this secret is not a directory; leave out --to, and read it from stdout");
}

int archive_write(struct archive *a, struct bytes piece, struct err *err)
{
    const char *const words[] = {"tar",
                                 "--extract",
                                 "--file=-",
                                 "--ignore-zeros",
                                 "--no-same-owner",
                                 "--no-same-permissions",
                                 "--touch",
                                 "--no-unquote",
                                 "--directory",
                                 a->content,
                                 NULL};

    if (!a->has_data) {
        if (piece.len < 512 || memcmp(piece.p + MAGIC_OFFSET, "ustar", 5) != 0)
            return not_an_archive(err);
        TRY(run_tar(a, (struct subprocess_options){.words = words, .has_input_pipe = true}, err));
        a->has_data = true;
    }

    if (io_write_all(a->tar.input, piece) != 0)
        return err_set(err, ERR_IO, "tar could not unpack the secret");
    return 0;
}

int archive_finish(struct archive *a, struct err *err)
{
    bool is_packing = a->scratch[0] == '\0';
    if (!is_packing && !a->has_data)
        return not_an_archive(err);

    if (subprocess_wait(&a->tar) != 0) {
        if (is_packing)
            return err_set(err, ERR_IO, "tar could not read all of %s, or a file changed meanwhile", a->target);
        return err_set(err, ERR_IO, "tar could not unpack the secret");
    }
    if (is_packing)
        return 0;

    /* An archive may hold symbolic links to anywhere, so its files appear only after this check. */
    TRY(check_tree(a->content, FTS_PHYSICAL, err));
    if (chmod(a->content, 0700) != 0 || rename(a->content, a->target) != 0)
        return file_fault(a->target, errno, "created", err);
    return 0;
}

void archive_free(struct archive *a)
{
    if (a == NULL)
        return;

    if (a->tar.pid > 0)
        (void)kill(a->tar.pid, SIGKILL);
    (void)subprocess_wait(&a->tar);

    if (a->scratch[0] != '\0')
        file_remove_tree(a->scratch);
    free(a);
}
