/* tpm_files: looks at the marker and the list before each use, so that a change needs no signal and no restart. */
#include "node/tokend/tpm_files.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

static struct { /* set by the parent process, and inherited by its children */
    struct tpm_paths paths;
    bool is_protected; /* only tokend's user can write the directory */
    bool can_make_list, shares_user;
} files;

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

/* Whoever can write the directory, or the one around it, could put a list of their own there. */
static bool is_own_directory(const char *path)
{
    struct stat s;
    if (lstat(path, &s) != 0 || !S_ISDIR(s.st_mode))
        return false;
    return (s.st_uid == geteuid() || s.st_uid == 0) && (files.shares_user || (s.st_mode & (S_IWGRP | S_IWOTH)) == 0);
}

bool tpm_files_start(const struct tokend_config *c)
{
    struct tpm_paths *p = &files.paths;
    char self[PATH_MAX] = "", around[PATH_MAX];
    (void)!readlink("/proc/self/exe", self, sizeof(self) - 1);
    path_beside(self, TPM_CHECK_PROGRAM, p->program);
    path_beside(c->path, TPM_CHECK_MARKER, p->marker);
    path_beside(c->path, TPM_CHECK_DOCUMENTS, p->documents);
    path_beside(c->identity, TPM_CHECK_DIRECTORY, p->directory);
    path_beside(c->identity, ".", around);

    files.shares_user = c->uid == geteuid();
    const bool has_program = self[0] == '/' && access(p->program, X_OK) == 0;
    const bool is_wanted = tpm_files_enforce() || access(p->documents, R_OK) == 0;
    if (is_wanted && is_own_directory(around)) {
        (void)mkdir(p->directory, 0700);
        files.is_protected = is_own_directory(p->directory);
    }

    files.can_make_list = has_program && files.is_protected;
    if (!files.can_make_list && tpm_files_enforce())
        log_error("the TPM check cannot make its list. It needs the program %s, and the directory %s, which only "
                  "tokend's user may be able to write",
                  p->program, p->directory);
    return files.can_make_list;
}

const struct tpm_paths *tpm_files_paths(void)
{
    return &files.paths;
}

bool tpm_files_enforce(void)
{
    if (lstat(files.paths.marker, &(struct stat){0}) == 0)
        return true;
    return errno != ENOENT && !mutant("TPM_CHECK_MARKER");
}

/* ---- the list */

static int open_file(const char *prefix, struct bytes name, int flags)
{
    char path[PATH_MAX + 2 * NAME_MAX];
    if (!files.is_protected) {
        errno = ENOENT;
        return -1;
    }

    (void)snprintf(path, sizeof(path), "%s/%s%.*s", files.paths.directory, prefix, PRINTF_BYTES(name));
    return open(path, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
}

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
    const int fd = open_file(TPM_CHECK_LIST, bytes_str(""), O_RDONLY);
    if (fd < 0 && errno == ENOENT)
        return err_set(err, ERR_NOT_FOUND, "tokend has no list yet");

    int rc = ERR_IO;
    if (fd >= 0) {
        rc = map_list(fd);
        (void)close(fd);
    }
    if (rc != 0)
        return err_set(err, rc, "tokend's list is damaged, or cannot be read");

    *ret = &mapped.list;
    return 0;
}

/* ---- what the operator is told */

void tpm_files_note_use(struct bytes policy_name)
{
    const int fd = name_ok(policy_name) ? open_file(TPM_CHECK_USED, policy_name, O_RDONLY | O_CREAT) : -1;
    if (fd >= 0)
        (void)close(fd);
}

/* A file that is missing or too short counts as zeros. */
static void read_disagreements(int fd, uint64_t *ret_count, uint64_t *ret_last_ms)
{
    uint8_t record[2 * sizeof(uint64_t)];
    struct cursor c = {BYTES(record, pread(fd, record, sizeof(record), 0) == sizeof(record) ? sizeof(record) : 0)};
    if (cursor_u64be(&c, ret_count) != 0 || cursor_u64be(&c, ret_last_ms) != 0)
        *ret_count = *ret_last_ms = 0;
}

void tpm_files_count_disagreement(void)
{
    const int fd = open_file(TPM_CHECK_DISAGREEMENTS, bytes_str(""), O_RDWR | O_CREAT);
    if (fd < 0)
        return;

    uint64_t count = 0, last_ms = 0;
    (void)flock(fd, LOCK_EX);
    read_disagreements(fd, &count, &last_ms);

    uint8_t record[2 * sizeof(uint64_t)];
    u64be_put(count + 1, record);
    u64be_put(clock_system_now_ms(), record + sizeof(uint64_t));
    (void)!pwrite(fd, record, sizeof(record), 0);
    (void)close(fd);
}

void tpm_files_report(struct msg_token_public *ret)
{
    const bool enforces = tpm_files_enforce();
    if (files.shares_user || (!enforces && !files.can_make_list))
        ret->tpm_check = TPM_CHECK_UNAVAILABLE;
    else
        ret->tpm_check = enforces ? TPM_CHECK_ENFORCES : TPM_CHECK_COUNTS;

    const int fd = open_file(TPM_CHECK_DISAGREEMENTS, bytes_str(""), O_RDONLY);
    if (fd < 0)
        return;
    read_disagreements(fd, &ret->disagreements, &ret->disagreed_ms);
    (void)close(fd);
}
