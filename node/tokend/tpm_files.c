/* tpm_files: looks at the marker and the list before each use, so that a change needs no signal and no restart. */
#include "node/tokend/tpm_files.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

static struct tpm_paths paths; /* set by the parent process, and inherited by its children */

static struct { /* of one worker */
    struct stat file;
    void *bytes;
    struct tpm_list list;
    int code; /* of tpm_list_parse */
} mapped;

/* ---- the start */

static void path_beside(const char *file, const char *name, char ret[PATH_MAX])
{
    char copy[PATH_MAX - 2 * NAME_MAX];
    WORDS_COPY(copy, file);
    (void)snprintf(ret, PATH_MAX, "%s/%s", dirname(copy), name);
}

void tpm_files_start(const struct tokend_config *c)
{
    char self[PATH_MAX] = "/";
    (void)!readlink("/proc/self/exe", self, sizeof(self) - 1);
    path_beside(self, TPM_CHECK_PROGRAM, paths.program);
    path_beside(c->path, TPM_CHECK_OFF_MARKER, paths.marker);
    path_beside(c->path, TPM_CHECK_DOCUMENTS, paths.documents);
    path_beside(c->identity, TPM_CHECK_DIRECTORY, paths.directory);
    path_beside(c->identity, ".", paths.around);
    paths.shares_user = c->uid == geteuid();
}

const struct tpm_paths *tpm_files_paths(void)
{
    return &paths;
}

static bool is_own_directory(const char *path)
{
    struct stat s;
    if (lstat(path, &s) != 0 || !S_ISDIR(s.st_mode))
        return false;
    return (s.st_uid == geteuid() || s.st_uid == 0) && (s.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

/* Whoever can write the directory, or the one around it, could put a list of their own there. */
int tpm_files_check_directory(struct err *err)
{
    if (paths.shares_user || (is_own_directory(paths.around) && is_own_directory(paths.directory)))
        return 0;
    return err_set(err, ERR_CONFIG, "only tokend's user may be able to write %s and the directory around it",
                   paths.directory);
}

bool tpm_files_enforce(void)
{
    if (lstat(paths.marker, &(struct stat){0}) == 0)
        return false;
    return errno == ENOENT || !mutant("TPM_CHECK_MARKER");
}

/* ---- the list */

/* The mapping keeps its file, so no other file can have that inode. */
static bool is_mapped(const struct stat *s)
{
    const struct stat *m = &mapped.file;
    return mapped.bytes != NULL && s->st_ino == m->st_ino && s->st_size == m->st_size &&
           s->st_mtim.tv_sec == m->st_mtim.tv_sec && s->st_mtim.tv_nsec == m->st_mtim.tv_nsec;
}

static int map_list(int fd)
{
    struct stat s;
    if (fstat(fd, &s) != 0)
        return ERR_IO;
    if (is_mapped(&s))
        return mapped.code;

    if (mapped.bytes != NULL)
        (void)munmap(mapped.bytes, (size_t)mapped.file.st_size);
    mapped.bytes = NULL;
    if (s.st_size == 0 || (uint64_t)s.st_size > TPM_LIST_FILE_MAX)
        return ERR_INTEGRITY;

    void *bytes = mmap(NULL, (size_t)s.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (bytes == MAP_FAILED)
        return ERR_IO;

    mapped.file = s;
    mapped.bytes = bytes;
    mapped.code = tpm_list_parse(BYTES(bytes, (size_t)s.st_size), &mapped.list);
    return mapped.code;
}

int tpm_files_list(const struct tpm_list **ret, struct err *err)
{
    char path[PATH_MAX + NAME_MAX];
    (void)snprintf(path, sizeof(path), "%s/" TPM_CHECK_LIST, paths.directory);
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return err_errno(err, errno == ENOENT ? ERR_NOT_FOUND : ERR_IO, "tokend's list cannot be opened");

    const int rc = map_list(fd);
    (void)close(fd);
    if (rc != 0)
        return err_set(err, rc, "tokend's list is damaged, or cannot be read");
    if (!mapped.list.has_rules && !mutant("TOKEND_OLD_LIST")) /* a hostile node could keep it in use for ever */
        return err_set(err, ERR_STALE, "tokend's list is of release 0.10, and does not say who must approve");
    TRY(tpm_files_check_directory(err));

    *ret = &mapped.list;
    return 0;
}

uint64_t tpm_files_report(void)
{
    if (!tpm_files_enforce())
        return TPM_CHECK_OFF;

    const uint64_t mode = paths.shares_user ? TPM_CHECK_SHARES_USER : TPM_CHECK_ENFORCES;
    const bool has_list = tpm_files_list(&(const struct tpm_list *){NULL}, NULL) == 0;
    return has_list ? mode : mode | TPM_CHECK_LACKS_LIST;
}
