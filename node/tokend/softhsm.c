/* softhsm: a private copy of SoftHSM's token folder for one process. */
#include "node/tokend/softhsm.h"
#include "common/base/file.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define TOKEN_OBJECT "token.object"
#define SUFFIX ".copy-" /* of the socket's name; the process number follows */
#define BESIDE ".new"   /* of the token folder's name */
#define APART ".init-"  /* likewise; the first token's label follows */
#define WHOLE "whole"   /* in that folder: nothing is left but to take its tokens */

static int copy_path(const struct tokend_config *c, pid_t pid, char ret[PATH_MAX], struct err *err)
{
    int n = snprintf(ret, PATH_MAX, "%s" SUFFIX "%ld", c->socket, (long)pid);
    return n > 0 && n < PATH_MAX ? 0 : err_set(err, ERR_CONFIG, "socket: the path is too long");
}

void softhsm_drop(const struct tokend_config *c, pid_t pid)
{
    char path[PATH_MAX];
    if (c->softhsm_conf[0] != '\0' && copy_path(c, pid, path, NULL) == 0)
        file_remove_tree(path);
}

static bool is_alive(long pid)
{
    return pid > 0 && (kill((pid_t)pid, 0) == 0 || errno != ESRCH);
}

void softhsm_drop_all(const struct tokend_config *c)
{
    char copy[TOKEND_PATH_MAX], prefix[TOKEND_PATH_MAX + sizeof(SUFFIX)], path[PATH_MAX];
    (void)snprintf(copy, sizeof(copy), "%s", c->socket);
    (void)snprintf(prefix, sizeof(prefix), "%s" SUFFIX, basename(copy));
    (void)snprintf(copy, sizeof(copy), "%s", c->socket);
    const char *folder = dirname(copy);
    DIR *d = c->softhsm_conf[0] != '\0' ? opendir(folder) : NULL;
    if (d == NULL)
        return;
    for (struct dirent *e = readdir(d); e != NULL; e = readdir(d))
        if (strncmp(e->d_name, prefix, strlen(prefix)) == 0 &&
            !is_alive(strtol(e->d_name + strlen(prefix), NULL, 10)) &&
            file_join(folder, e->d_name, path, sizeof(path), NULL) == 0)
            file_remove_tree(path);
    (void)closedir(d);
}

/* "directories.tokendir = PATH" */
static int token_folder(const char *conf, char ret[PATH_MAX], struct err *err)
{
    static const char key[] = "directories.tokendir";
    struct buf text;
    int rc = file_read(conf, 64 * 1024, &text, err);
    const char *at = rc == 0 ? buf_cstr(&text) : NULL;
    while (at != NULL && strncmp(at, key, sizeof(key) - 1) != 0)
        at = strchr(at, '\n') != NULL ? strchr(at, '\n') + 1 : NULL;
    if (at != NULL) {
        at += sizeof(key) - 1;
        at += strspn(at, " \t=");
        size_t len = strcspn(at, "\r\n");
        while (len > 1 && (at[len - 1] == ' ' || at[len - 1] == '\t' || at[len - 1] == '/'))
            len--;
        (void)snprintf(ret, PATH_MAX, "%.*s", len < PATH_MAX ? (int)len : 0, at);
    }
    buf_done(&text);
    if (rc == 0 && (at == NULL || ret[0] != '/'))
        rc = err_set(err, ERR_CONFIG, "softhsm_conf: %s has no directories.tokendir with an absolute path", conf);
    return rc;
}

/* A change of the PIN ends by replacing its file, and a lock on the former file excludes nobody. */
static bool is_replaced(int fd, const char *path)
{
    struct stat held, named;
    return fstat(fd, &held) != 0 || stat(path, &named) != 0 || held.st_ino != named.st_ino;
}

int softhsm_lock(const struct tokend_config *c, bool change, int *ret_fd, struct err *err)
{
    /* Not the PIN's folder, which `enfilade node --dir` has locked while it runs this program. */
    const bool has_folder = c->softhsm_conf[0] != '\0';
    char folder[PATH_MAX] = "";
    const char *path = has_folder ? folder : c->pin_file;
    if (has_folder)
        TRY(token_folder(c->softhsm_conf, folder, err));

    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC | (has_folder ? O_DIRECTORY : 0));
    if (fd < 0 && !has_folder)
        return err_set(err, ERR_CONFIG, "pin_file: %s: %s", path, strerror(errno));
    if (fd < 0)
        return err_errno(err, ERR_IO, path);

    const bool is_locked = flock(fd, (change ? LOCK_EX : LOCK_SH) | LOCK_NB) == 0;
    int rc = 0;
    if (!is_locked && errno != EWOULDBLOCK)
        rc = err_set(err, ERR_IO, "%s: cannot be locked: %s", path, strerror(errno));
    else if (!is_locked || is_replaced(fd, path))
        rc = err_set(err, ERR_BUSY,
                     "%s: another command is changing the PIN or a key, or tokend is starting: wait until it has "
                     "finished, then run this command again",
                     path);

    if (rc == 0)
        *ret_fd = fd;
    else
        (void)close(fd);
    return rc;
}

static int copy_file(const char *from, const char *to, struct err *err)
{
    struct buf data;
    int rc = file_read(from, SOFTHSM_FILE_MAX, &data, err);
    FILE *f = rc == 0 ? fopen(to, "wxe") : NULL; /* no fsync: it lives for milliseconds, or is synced before it stays */
    if (rc == 0 &&
        (f == NULL || fchmod(fileno(f), 0600) != 0 || (data.len > 0 && fwrite(data.p, 1, data.len, f) != data.len)))
        rc = err_errno(err, ERR_IO, to);
    if (f != NULL && fclose(f) != 0 && rc == 0)
        rc = err_errno(err, ERR_IO, to);
    buf_done(&data);
    return rc;
}

/* Files and, one level down, the folders of the tokens. */
static int copy_folder(const char *from, const char *to, bool deeper, unsigned *left, struct err *err)
{
    char source[PATH_MAX], target[PATH_MAX];
    struct stat st;
    int rc = 0;
    DIR *d = opendir(from);
    if (d == NULL || mkdir(to, 0700) != 0)
        rc = err_set(err, ERR_IO, "copy of %s to %s: %s", from, to, strerror(errno));
    for (struct dirent *e = rc == 0 ? readdir(d) : NULL; rc == 0 && e != NULL; e = readdir(d)) {
        if (str_equal(e->d_name, ".") || str_equal(e->d_name, ".."))
            continue;
        if ((*left)-- == 0)
            rc = err_set(err, ERR_FULL, "%s holds more than %d files", from, SOFTHSM_FILES_MAX);
        else if ((rc = file_join(from, e->d_name, source, sizeof(source), err)) != 0 ||
                 (rc = file_join(to, e->d_name, target, sizeof(target), err)) != 0)
            break;
        else if (lstat(source, &st) != 0)
            rc = err_errno(err, ERR_IO, source);
        else if (S_ISREG(st.st_mode))
            rc = copy_file(source, target, err);
        else if (S_ISDIR(st.st_mode) && deeper)
            rc = copy_folder(source, target, false, left, err);
    }
    if (d != NULL)
        (void)closedir(d);
    return rc;
}

static int fill(const struct tokend_config *c, const char *folder, bool empty, struct tokend_config *ret,
                struct err *err)
{
    char from[PATH_MAX] = "", real[PATH_MAX], tokens[PATH_MAX], conf[PATH_MAX];
    unsigned left = SOFTHSM_FILES_MAX;
    struct buf text;
    TRY(token_folder(c->softhsm_conf, from, err));
    if (mkdir(folder, 0700) != 0 || realpath(folder, real) == NULL)
        return err_errno(err, ERR_IO, folder);
    /* An absolute path is kept, because the real one may have characters that SoftHSM's configuration cannot hold. */
    const char *base = folder[0] == '/' ? folder : real;
    TRY(file_join(base, "tokens", tokens, sizeof(tokens), err));
    TRY(file_join(base, "softhsm2.conf", conf, sizeof(conf), err));
    if (strlen(conf) >= sizeof(ret->softhsm_conf))
        return err_set(err, ERR_CONFIG, "%s: the path is too long", conf);
    if (empty && mkdir(tokens, 0700) != 0)
        return err_errno(err, ERR_IO, tokens);
    if (!empty)
        TRY(copy_folder(from, tokens, true, &left, err));
    buf_init(&text, PATH_MAX + 200);
    buf_printf(&text,
               "directories.tokendir = %s\nobjectstore.backend = file\nlog.level = ERROR\nslots.removable = false\n",
               tokens);
    int rc = buf_ok(&text) ? file_write(conf, buf_view(&text), 0600, err) : err_nomem(err);
    buf_done(&text);
    if (rc == 0) {
        *ret = *c;
        memcpy(ret->softhsm_conf, conf, strlen(conf) + 1);
    }
    return rc;
}

static int copy_to(const struct tokend_config *c, const char *folder, bool empty, struct tokend_config *ret,
                   struct err *err)
{
    file_remove_tree(folder); /* a dead process had our number, or was at the same work */
    int rc = fill(c, folder, empty, ret, err);
    if (rc != 0) {
        file_remove_tree(folder);
        return err_wrap(err, rc, "softhsm_conf: cannot create a private copy of the tokens");
    }
    return 0;
}

int softhsm_copy(const struct tokend_config *c, struct tokend_config *ret, struct err *err)
{
    char folder[PATH_MAX];
    if (c->softhsm_conf[0] == '\0') {
        *ret = *c;
        return 0;
    }
    TRY(copy_path(c, getpid(), folder, err));
    return copy_to(c, folder, false, ret, err);
}

static int beside_path(const struct tokend_config *c, char ret[PATH_MAX], struct err *err)
{
    char tokens[PATH_MAX] = "";
    TRY(token_folder(c->softhsm_conf, tokens, err));
    int n = snprintf(ret, PATH_MAX, "%s" BESIDE, tokens);
    return n > 0 && n < PATH_MAX ? 0 : err_set(err, ERR_CONFIG, "%s: the path is too long", tokens);
}

int softhsm_copy_beside(const struct tokend_config *c, struct tokend_config *ret, struct err *err)
{
    char folder[PATH_MAX];
    if (c->softhsm_conf[0] == '\0') {
        *ret = *c;
        return 0;
    }
    TRY(beside_path(c, folder, err));
    return copy_to(c, folder, false, ret, err);
}

void softhsm_drop_beside(const struct tokend_config *c)
{
    char folder[PATH_MAX];
    if (c->softhsm_conf[0] != '\0' && beside_path(c, folder, NULL) == 0)
        file_remove_tree(folder);
}

/* ---- back: what visit does with every folder of a token in the copy and its place in the original */

struct back {
    unsigned count;                    /* of tokens that were put back, or whose keys changed */
    char from[PATH_MAX], to[PATH_MAX]; /* the last of these */
    struct bytes serial;               /* of the token that softhsm_holds looks for */
};
typedef int (*token_visit)(const char *from, const char *to, struct back *b, struct err *err);

static int each_token(const struct tokend_config *c, const struct tokend_config *copy, token_visit visit,
                      struct back *ret, struct err *err)
{
    char from[PATH_MAX] = "", to[PATH_MAX] = "", source[PATH_MAX], target[PATH_MAX];
    struct stat st;
    ret->count = 0;
    TRY(token_folder(copy->softhsm_conf, from, err));
    TRY(token_folder(c->softhsm_conf, to, err));
    DIR *d = opendir(from);
    if (d == NULL)
        return err_errno(err, ERR_IO, from);
    int rc = 0;
    for (struct dirent *e = readdir(d); rc == 0 && e != NULL; e = readdir(d)) {
        if (e->d_name[0] == '.')
            continue;
        rc = file_join(from, e->d_name, source, sizeof(source), err);
        if (rc == 0)
            rc = file_join(to, e->d_name, target, sizeof(target), err);
        if (rc == 0 && lstat(source, &st) != 0) /* d_type is unknown on some file systems */
            rc = err_errno(err, ERR_IO, source);
        if (rc == 0 && S_ISDIR(st.st_mode))
            rc = visit(source, target, ret, err);
    }
    (void)closedir(d);
    return rc;
}

static int match_serial(const char *from, const char *to, struct back *b, struct err *err)
{
    (void)to;
    char path[PATH_MAX];
    struct buf data;
    TRY(file_join(from, TOKEN_OBJECT, path, sizeof(path), err));

    int rc = file_read(path, SOFTHSM_FILE_MAX, &data, err);
    if (rc == 0 && data.len > 0 && memmem(data.p, data.len, b->serial.p, b->serial.len) != NULL)
        b->count++;
    buf_done(&data);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int softhsm_holds(const struct tokend_config *c, struct bytes serial, bool *ret, struct err *err)
{
    /* SoftHSM's serial numbers fill their field. Another module's padding could match that of a label. */
    const bool is_padded = serial.p[serial.len - 1] <= ' ';
    struct back b = {.serial = serial};
    if (c->softhsm_conf[0] != '\0' && !is_padded)
        TRY(each_token(c, c, match_serial, &b, err));
    *ret = b.count > 0;
    return 0;
}

static int put_back_one(const char *from, const char *to, struct back *b, struct err *err)
{
    char source[PATH_MAX], target[PATH_MAX];
    struct buf data;
    TRY(file_join(from, TOKEN_OBJECT, source, sizeof(source), err));
    TRY(file_join(to, TOKEN_OBJECT, target, sizeof(target), err));
    int rc = file_read(source, SOFTHSM_FILE_MAX, &data, err);
    bool is_token = rc == 0 && data.len > 0; /* else what an interrupted init left */
    if (is_token)
        rc = file_write(target, buf_view(&data), 0600, err);
    buf_done(&data);
    b->count += is_token && rc == 0;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int softhsm_put_back(const struct tokend_config *c, const struct tokend_config *copy, unsigned tokens, struct err *err)
{
    struct back b;
    if (c->softhsm_conf[0] == '\0')
        return 0;
    TRY(each_token(c, copy, put_back_one, &b, err));
    if (b.count < tokens)
        return err_set(err, ERR_INTEGRITY, "softhsm_conf: %u tokens were written back instead of %u", b.count, tokens);
    return 0;
}

/* ---- back, whole: the token whose keys are others now */

/* Are all names of one folder in the other? */
static int has_all(const char *of, const char *in, bool *ret, struct err *err)
{
    char path[PATH_MAX];
    struct stat st;
    int rc = 0;
    DIR *d = opendir(of);
    if (d == NULL)
        return err_errno(err, ERR_IO, of);
    *ret = true;
    for (struct dirent *e = readdir(d); rc == 0 && e != NULL; e = readdir(d)) {
        rc = file_join(in, e->d_name, path, sizeof(path), err);
        *ret = *ret && rc == 0 && lstat(path, &st) == 0;
    }
    (void)closedir(d);
    return rc;
}

static int sync_one(const char *path, int flags, struct err *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | flags);
    int rc = fd < 0 || fsync(fd) != 0 ? err_errno(err, ERR_IO, path) : 0;
    if (fd >= 0)
        (void)close(fd);
    return rc;
}

static int sync_files(const char *folder, struct err *err)
{
    char path[PATH_MAX];
    int rc = 0;
    DIR *d = opendir(folder);
    if (d == NULL)
        return err_errno(err, ERR_IO, folder);
    for (struct dirent *e = readdir(d); rc == 0 && e != NULL; e = readdir(d)) {
        if (str_equal(e->d_name, ".") || str_equal(e->d_name, ".."))
            continue;
        rc = file_join(folder, e->d_name, path, sizeof(path), err);
        if (rc == 0)
            rc = sync_one(path, 0, err);
    }
    (void)closedir(d);
    return rc == 0 ? sync_one(folder, O_DIRECTORY, err) : rc;
}

static int find_changed(const char *from, const char *to, struct back *b, struct err *err)
{
    bool kept = false, none_new = false;
    TRY(has_all(to, from, &kept, err));
    TRY(has_all(from, to, &none_new, err));
    if (kept && none_new)
        return 0;
    b->count++;
    memcpy(b->from, from, strlen(from) + 1);
    memcpy(b->to, to, strlen(to) + 1);
    return 0;
}

int softhsm_exchange(const struct tokend_config *c, const struct tokend_config *copy, struct err *err)
{
    struct back b;
    if (c->softhsm_conf[0] == '\0')
        return 0;
    TRY(each_token(c, copy, find_changed, &b, err));
    if (b.count != 1)
        return err_set(err, ERR_INTEGRITY, "softhsm_conf: keys changed in %u tokens instead of one", b.count);
    TRY(sync_files(b.from, err));
    if (renameat2(AT_FDCWD, b.from, AT_FDCWD, b.to, RENAME_EXCHANGE) != 0)
        return err_set(err, ERR_IO, "%s: cannot replace %s: %s", b.from, b.to, strerror(errno));
    return sync_one(dirname(b.to), O_DIRECTORY, err);
}

/* An exchange gives a token's folder another inode. Since inode numbers are reused, the time counts too. */
int softhsm_stamp(const struct tokend_config *c, uint64_t *ret, struct err *err)
{
    char tokens[PATH_MAX] = "";
    struct stat st;
    *ret = 0;
    if (c->softhsm_conf[0] == '\0')
        return 0;
    int rc = token_folder(c->softhsm_conf, tokens, err);
    if (rc != 0)
        return err_wrap(err, rc, "softhsm_conf");
    DIR *dir = stat(tokens, &st) == 0 ? opendir(tokens) : NULL;
    if (dir == NULL)
        return err_errno(err, ERR_IO, tokens);
    *ret = (uint64_t)st.st_mtim.tv_sec * 1000000000U + (uint64_t)st.st_mtim.tv_nsec;
    for (const struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir))
        *ret += entry->d_ino;
    (void)closedir(dir);
    return 0;
}

/* ---- a new node's tokens */

static int apart_path(const struct tokend_config *c, const char *name, char ret[PATH_MAX], struct err *err)
{
    char tokens[PATH_MAX] = "";
    TRY(token_folder(c->softhsm_conf, tokens, err));
    int n = snprintf(ret, PATH_MAX, "%s" APART "%s%s", tokens, c->token, name);
    return n > 0 && n < PATH_MAX ? 0 : err_set(err, ERR_CONFIG, "%s: the path is too long", tokens);
}

int softhsm_staging_create(const struct tokend_config *c, struct tokend_config *ret, struct err *err)
{
    char folder[PATH_MAX];
    if (c->softhsm_conf[0] == '\0') {
        *ret = *c;
        return 0;
    }
    TRY(apart_path(c, "", folder, err));
    return copy_to(c, folder, true, ret, err);
}

bool softhsm_staging_is_complete(const struct tokend_config *c)
{
    char path[PATH_MAX];
    return c->softhsm_conf[0] != '\0' && apart_path(c, "/" WHOLE, path, NULL) == 0 && access(path, F_OK) == 0;
}

int softhsm_staging_mark_complete(const struct tokend_config *c, struct err *err)
{
    char path[PATH_MAX];
    if (c->softhsm_conf[0] == '\0')
        return 0;
    TRY(apart_path(c, "/" WHOLE, path, err));
    return file_write(path, BYTES_NONE, 0600, err);
}

static int take_one(const char *from, const char *to, struct back *b, struct err *err)
{
    b->count++;
    return rename(from, to) == 0 ? 0
                                 : err_set(err, ERR_IO, "%s: cannot be renamed to %s: %s", from, to, strerror(errno));
}

int softhsm_staging_commit(const struct tokend_config *c, struct err *err)
{
    struct tokend_config apart = *c;
    char conf[PATH_MAX], to[PATH_MAX] = "";
    struct back b;
    if (c->softhsm_conf[0] == '\0')
        return 0;
    TRY(apart_path(c, "/softhsm2.conf", conf, err));
    if (strlen(conf) >= sizeof(apart.softhsm_conf))
        return err_set(err, ERR_CONFIG, "%s: the path is too long", conf);
    memcpy(apart.softhsm_conf, conf, strlen(conf) + 1);
    TRY(each_token(c, &apart, take_one, &b, err));
    TRY(token_folder(c->softhsm_conf, to, err));
    return sync_one(to, O_DIRECTORY, err);
}

void softhsm_staging_remove(const struct tokend_config *c)
{
    char folder[PATH_MAX];
    if (c->softhsm_conf[0] != '\0' && apart_path(c, "", folder, NULL) == 0)
        file_remove_tree(folder);
}
