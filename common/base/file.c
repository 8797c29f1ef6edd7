/* file: whole files, read with a limit and replaced atomically; files of private keys. */
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/mutant.h"
#include "common/base/yaml.h"
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHECK_MODE "check its mode and owner, and those of its directory"

/* A file in a closed directory cannot be examined, so the nearest directory that can stands for it. */
static bool belongs_to_root(const char *path)
{
    char nearest[4096];
    struct stat found;
    (void)snprintf(nearest, sizeof(nearest), "%s", path);
    while (stat(nearest, &found) != 0) {
        char *slash = strrchr(nearest, '/');
        if (slash == NULL)
            return false;
        *slash = '\0';
    }
    return found.st_uid == 0;
}

int file_fault(const char *path, int error, const char *doing, struct err *err)
{
    static const struct {
        int error;
        const char *remedy;
    } rows[] = {
        {EISDIR, "name a file in it"},
        {ENOTDIR, "check the path"},
        {ENOENT, "check the path"},
        {ELOOP, "check its symbolic links"},
        {ENAMETOOLONG, "check the path"},
        {EACCES, CHECK_MODE},
        {EPERM, CHECK_MODE},
        {ETXTBSY, "it is a running program"},
    };
    const bool may_use_sudo = geteuid() != 0 && !log_is_set_up(); /* a daemon must keep its own user */
    if (error == EACCES && may_use_sudo && belongs_to_root(path))
        return err_set(err, ERR_CONFIG,
                       "%s: cannot be %s: %s; run this command with sudo. If a service needs it, " CHECK_MODE, path,
                       doing, strerror(error));

    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        if (rows[i].error == error)
            return err_set(err, ERR_CONFIG, "%s: cannot be %s: %s; %s", path, doing, strerror(error), rows[i].remedy);
    return err_set(err, ERR_IO, "%s: cannot be %s: %s", path, doing, strerror(error));
}

int file_join(const char *directory, const char *name, char *ret_path, size_t size, struct err *err)
{
    int n = snprintf(ret_path, size, "%s/%s", directory, name);
    if (n > 0 && (size_t)n < size)
        return 0;
    ret_path[0] = '\0';
    return err_set(err, ERR_CONFIG, "%s/%s: the path is too long", directory, name);
}

int file_read(const char *path, size_t max, struct buf *ret_buf, struct err *err)
{
    buf_init(ret_buf, max);
    if (path[0] == '\0')
        return err_set(err, ERR_CONFIG, "the file name is empty; is a variable not set?");
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        return err_set(err, ERR_NOT_FOUND, "%s: no such file; check the path", path);
    if (fd < 0)
        return file_fault(path, errno, "opened", err);
    int rc = io_read_all(fd, ret_buf);
    if (rc == ERR_TOO_LONG)
        rc = err_set(err, ERR_CONFIG, "%s: longer than %zu bytes; is it the right file?", path, max);
    else if (rc != 0)
        rc = file_fault(path, errno, "read", err);
    (void)close(fd);
    if (rc != 0)
        buf_done(ret_buf);
    return rc;
}

int file_sync_folder(const char *path, struct err *err)
{
    const char *slash = strrchr(path, '/');
    char folder[4096] = ".";
    if (slash != NULL)
        (void)snprintf(folder, sizeof(folder), "%.*s", slash == path ? 1 : (int)(slash - path), path);

    const int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool is_synced = fd >= 0 && fsync(fd) == 0;
    if (fd >= 0)
        (void)close(fd);
    return is_synced ? 0 : err_set(err, ERR_IO, "%s: its directory cannot be synced: %s", path, strerror(errno));
}

static int replace(const char *path, struct bytes data, unsigned mode, struct err *err)
{
    char temporary[4096];
    int n = snprintf(temporary, sizeof(temporary), "%s.XXXXXX", path);
    if (n < 0 || (size_t)n >= sizeof(temporary))
        return err_set(err, ERR_TOO_LONG, "%s: the path is too long", path);
    int fd = mkostemp(temporary, O_CLOEXEC);
    if (fd < 0)
        return file_fault(path, errno, "written", err);
    bool ok = fchmod(fd, (mode_t)mode) == 0 && io_write_all(fd, data) == 0 && fsync(fd) == 0;
    int saved = errno;
    if (close(fd) != 0 && ok) {
        ok = false;
        saved = errno;
    }
    if (ok && rename(temporary, path) != 0) {
        ok = false;
        saved = errno;
    }
    if (!ok) {
        (void)unlink(temporary);
        return file_fault(path, saved, "written", err);
    }
    return file_sync_folder(path, err);
}

int file_write(const char *path, struct bytes data, unsigned mode, struct err *err)
{
    struct stat st;
    char real[PATH_MAX];
    if (lstat(path, &st) != 0 || S_ISREG(st.st_mode))
        return replace(path, data, mode, err);
    /* The kernel follows a link first: it refuses those that strangers put into a folder of everybody's. */
    int fd = open(path, O_WRONLY | O_CREAT | O_NOCTTY | O_CLOEXEC, (mode_t)mode);
    bool ok = fd >= 0 && fstat(fd, &st) == 0, plain = ok && S_ISREG(st.st_mode);
    if (plain)
        ok = realpath(path, real) != NULL;
    else if (ok)
        ok = io_write_all(fd, data) == 0 && (fsync(fd) == 0 || errno == EINVAL); /* most have nothing to sync */
    int saved = errno;
    if (fd >= 0)
        (void)close(fd);
    if (!ok)
        return file_fault(path, saved, "written", err);
    return plain ? replace(real, data, mode, err) : 0;
}

/* ---- standard descriptors */

int file_hold_standard(struct err *err)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) >= 0)
            continue;
        int got = open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
        if (got < 0)
            return err_set(err, ERR_IO, "descriptor %d is closed, and /dev/null cannot be opened in its place: %s", fd,
                           strerror(errno));
        if (got != fd)
            (void)close(got); /* another thread was faster */
    }
    return 0;
}

int file_make_folder(const char *path, unsigned mode, struct err *err)
{
    struct stat st;
    if (mkdir(path, (mode_t)mode) == 0)
        return 0;
    int error = errno;
    if (error == EEXIST && stat(path, &st) == 0 && S_ISDIR(st.st_mode))
        return 0;
    return file_fault(path, error == EEXIST ? ENOTDIR : error, "created", err);
}

void file_remove_tree(const char *path)
{
    char top[PATH_MAX];
    if (snprintf(top, sizeof(top), "%s", path) >= (int)sizeof(top))
        return;
    FTS *tree = fts_open((char *[]){top, NULL}, FTS_PHYSICAL | FTS_XDEV | FTS_NOCHDIR, NULL);
    if (tree == NULL)
        return;

    const bool is_root = geteuid() == 0;
    dev_t device = 0;
    for (const FTSENT *e; (e = fts_read(tree)) != NULL;) {
        if (e->fts_info != FTS_D) {
            (void)remove(e->fts_path);
            continue;
        }

        if (e->fts_level == FTS_ROOTLEVEL)
            device = e->fts_statp->st_dev;

        /* Only root can empty a directory that is closed to its owner. */
        const bool is_closed = (e->fts_statp->st_mode & S_IRWXU) != S_IRWXU;
        if (is_closed && !is_root && e->fts_statp->st_dev == device)
            (void)chmod(e->fts_path, S_IRWXU);
    }
    (void)fts_close(tree);
}

/* ---- private keys */

/* systemd gives a credential to a service's user with an ACL, whose mask appears as the group's right to read. */
static bool is_credential(const struct stat *st)
{
    const bool belongs_to_root = st->st_uid == 0 && st->st_gid == 0;
    const bool is_read_by_acl = geteuid() != 0 && getegid() != 0 && !group_member(0);
    return belongs_to_root && is_read_by_acl && (st->st_mode & 0777) == 0440;
}

/* Only root can choose the group of such a file, and no member can replace the key. */
static bool is_shared_by_root(const struct stat *st)
{
    return (st->st_uid == 0 && (st->st_mode & 077) == S_IRGRP) || mutant("SHARED_KEY");
}

typedef bool (*mode_exception)(const struct stat *st);

/* Mode 600 would lock out a group with which root has shared the key. */
static unsigned advised_mode(struct stat st, mode_exception is_allowed)
{
    st.st_mode &= 0740;
    return st.st_gid != 0 && is_allowed(&st) ? 0640 : 0600;
}

static int check_private(const struct stat *st, const char *path, mode_exception is_allowed, struct err *err)
{
    if (!S_ISREG(st->st_mode))
        return err_set(err, ERR_CONFIG, "%s: a private key must be a regular file", path);
    if ((st->st_mode & 077) != 0 && !is_allowed(st))
        return err_set(err, ERR_CONFIG, "%s: mode %03o gives other users access to a private key; run chmod %o", path,
                       (unsigned)st->st_mode & 0777, advised_mode(*st, is_allowed));
    if (st->st_size <= 0 || st->st_size > FILE_PRIVATE_MAX)
        return err_set(err, ERR_CONFIG, "%s: %s; a private key has 1 to %u bytes", path,
                       st->st_size <= 0 ? "is empty" : "is too large", FILE_PRIVATE_MAX);
    return 0;
}

static int read_private(int fd, const char *path, mode_exception is_allowed, struct secret **ret_text,
                        unsigned *ret_uid, struct err *err)
{
    struct stat st;
    struct secret *text = NULL;
    if (fstat(fd, &st) != 0)
        return err_set(err, ERR_IO, "%s: %s", path, strerror(errno));
    TRY(check_private(&st, path, is_allowed, err));
    int rc = secret_new((size_t)st.st_size, &text);
    if (rc != 0)
        return err_set(err, rc, "%s: no memory for a private key", path);
    ssize_t n = pread(fd, secret_write(text), secret_len(text), 0);
    if (n != st.st_size) {
        (void)err_set(err, ERR_IO, "%s: %s", path, n < 0 ? strerror(errno) : "changed while it was read");
        secret_free(text);
        return ERR_IO;
    }
    if (ret_uid != NULL)
        *ret_uid = st.st_uid;
    *ret_text = text;
    return 0;
}

static int open_and_read_private(const char *path, mode_exception is_allowed, struct secret **ret_text,
                                 unsigned *ret_uid, struct err *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 && errno == ENOENT)
        return err_set(err, ERR_NOT_FOUND, "%s: %s; check the path", path, strerror(errno));
    if (fd < 0)
        return file_fault(path, errno, "opened", err);
    int rc = read_private(fd, path, is_allowed, ret_text, ret_uid, err);
    (void)close(fd);
    return rc;
}

int file_read_private(const char *path, struct secret **ret_text, unsigned *ret_uid, struct err *err)
{
    return open_and_read_private(path, is_credential, ret_text, ret_uid, err);
}

int file_read_workload_key(const char *path, struct secret **ret_text, unsigned *ret_uid, struct err *err)
{
    return open_and_read_private(path, is_shared_by_root, ret_text, ret_uid, err);
}

int file_write_private(const char *path, struct bytes text, struct err *err)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0 && errno == EEXIST)
        return err_set(err, ERR_CONFIG, "%s: %s: a key is never overwritten; move the old one away first", path,
                       strerror(errno));
    if (fd < 0)
        return file_fault(path, errno, "written", err);
    bool ok = io_write_all(fd, text) == 0 && fsync(fd) == 0;
    int saved = errno;
    if (close(fd) != 0 && ok) {
        ok = false;
        saved = errno;
    }
    if (ok)
        return 0;
    (void)unlink(path); /* ours: O_EXCL made it */
    return err_set(err, ERR_IO, "%s: %s", path, strerror(saved));
}
