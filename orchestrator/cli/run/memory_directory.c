/* memory_directory: a lock on the directory shows that its run is alive. */
#include "orchestrator/cli/run/memory_directory.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/macros.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#define PREFIX "enfilade-run."
#define OPEN_FLAGS (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
#define LOCK_ATTEMPTS 100 /* the cleaner of a run that has just been killed may still hold the lock */
#define LOCK_PAUSE_US 20000
#define DESCRIPTORS_CLOSED 1024

/* The names of the secrets' files never begin with two dots. */
#define READY "..ready"
#define STAGED "..new."

typedef char staged_name[sizeof(STAGED) + VARIABLE_NAME_MAX];

static const char *stage_name(const struct binding *b, staged_name ret)
{
    (void)snprintf(ret, sizeof(staged_name), STAGED "%s", b->variable);
    return ret;
}

static bool is_in_memory(const char *path)
{
    struct statfs st;
    return statfs(path, &st) == 0 && ((uint32_t)st.f_type == TMPFS_MAGIC || (uint32_t)st.f_type == RAMFS_MAGIC);
}

/* ---- deleting */

static void delete_files(const struct memory_directory *d)
{
    staged_name staged;
    for (size_t i = 0; i < d->bindings->count; i++) {
        const struct binding *b = &d->bindings->at[i];
        if (bindings_is_file(b)) {
            (void)unlinkat(d->fd, b->variable, 0);
            (void)unlinkat(d->fd, stage_name(b, staged), 0);
        }
    }

    if (d->is_ours)
        (void)rmdir(d->path);
}

/* An empty directory stays, because its run may be about to lock it. */
static void delete_if_abandoned(int parent, const char *name)
{
    int fd = openat(parent, name, OPEN_FLAGS);
    if (fd < 0)
        return;

    struct stat st;
    bool is_abandoned = fstat(fd, &st) == 0 && st.st_uid == geteuid() && flock(fd, LOCK_EX | LOCK_NB) == 0;
    DIR *files = is_abandoned ? fdopendir(fd) : NULL;
    if (files == NULL) {
        (void)close(fd);
        return;
    }

    size_t deleted = 0;
    for (const struct dirent *f; (f = readdir(files)) != NULL;)
        deleted += unlinkat(fd, f->d_name, 0) == 0;
    if (deleted > 0)
        (void)unlinkat(parent, name, AT_REMOVEDIR);
    (void)closedir(files);
}

static void delete_abandoned(const char *parent)
{
    DIR *all = opendir(parent);
    if (all == NULL)
        return;

    for (const struct dirent *f; (f = readdir(all)) != NULL;)
        if (strncmp(f->d_name, PREFIX, strlen(PREFIX)) == 0)
            delete_if_abandoned(dirfd(all), f->d_name);
    (void)closedir(all);
}

/* It has its own session and blocks all signals, so that what ends the run does not end it too. */
static _Noreturn void clean_up_later(const struct memory_directory *d, int lifeline)
{
    sigset_t all;
    char nothing;
    size_t len;

    sigfillset(&all);
    (void)sigprocmask(SIG_SETMASK, &all, NULL);
    (void)setsid();

    (void)close(d->lifeline);
    for (int fd = 0; fd < DESCRIPTORS_CLOSED; fd++)
        if (fd != lifeline && fd != d->fd)
            (void)close(fd);

    (void)!io_read_full(lifeline, &nothing, 1, &len);
    delete_files(d);
    _exit(0);
}

static int start_cleaner(struct memory_directory *d, struct err *err)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return err_set(err, ERR_IO, "cannot create a pipe: %s", strerror(errno));

    d->lifeline = ends[1];
    d->cleaner = fork();
    if (d->cleaner == 0)
        clean_up_later(d, ends[0]);

    int rc = d->cleaner > 0 ? 0 : err_set(err, ERR_IO, "cannot start a process: %s", strerror(errno));
    (void)close(ends[0]);
    if (rc != 0)
        (void)close(ends[1]);
    return rc;
}

static void stop_cleaner(const struct memory_directory *d)
{
    int status = 0;
    (void)close(d->lifeline);
    if (waitpid(d->cleaner, &status, 0) != d->cleaner || status != 0) /* somebody has killed it */
        delete_files(d);
}

/* ---- creating */

static const char *option_of(const struct memory_directory *d)
{
    return d->stays ? "--write-to" : "--dir";
}

/* Another user cannot enter the caller's runtime directory. */
static int make_random(struct memory_directory *d, struct err *err)
{
    const char *const parents[] = {d->owner == NULL ? getenv("XDG_RUNTIME_DIR") : NULL, "/run", "/dev/shm", "/tmp"};
    for (size_t i = 0; i < COUNT_OF(parents); i++) {
        if (parents[i] == NULL || parents[i][0] != '/' || !is_in_memory(parents[i]))
            continue;
        if (file_join(parents[i], PREFIX "XXXXXX", d->path, sizeof(d->path), NULL) != 0 || mkdtemp(d->path) == NULL)
            continue;
        d->is_ours = true;
        delete_abandoned(parents[i]);
        return 0;
    }

    return err_set(err, ERR_CONFIG,
                   "none of $XDG_RUNTIME_DIR, /run, /dev/shm and /tmp is a writable tmpfs: mount one, and name a "
                   "directory in it with --dir");
}

static int make_named(struct memory_directory *d, const char *path, struct err *err)
{
    char here[PATH_MAX] = "";
    if (path[0] != '/' && getcwd(here, sizeof(here)) == NULL)
        return file_fault(".", errno, "found", err);

    TRY(file_join(here, path + (path[0] == '/'), d->path, sizeof(d->path), err));
    for (size_t len = strlen(d->path); len > 1 && d->path[len - 1] == '/'; len--)
        d->path[len - 1] = '\0'; /* or O_NOFOLLOW would have no effect */

    d->is_ours = mkdir(d->path, d->is_group_readable ? 0750 : 0700) == 0;
    return d->is_ours || errno == EEXIST ? 0 : file_fault(d->path, errno, "made", err);
}

/* Returns ERR_BUSY, without a text, if another process has the directory or has just deleted it. */
static int lock(struct memory_directory *d, struct err *err)
{
    struct stat st;
    d->fd = open(d->path, OPEN_FLAGS);
    if (d->fd < 0)
        return errno == ENOENT ? ERR_BUSY : file_fault(d->path, errno, "opened", err);

    if (flock(d->fd, LOCK_EX | LOCK_NB) == 0 && fstat(d->fd, &st) == 0 && st.st_nlink > 0)
        return 0;
    (void)close(d->fd);
    return ERR_BUSY;
}

static int make_and_lock(struct memory_directory *d, const char *path, struct err *err)
{
    for (int i = 0; i < LOCK_ATTEMPTS; i++) {
        if (path != NULL)
            TRY(make_named(d, path, err));
        else if (i == 0)
            TRY(make_random(d, err));

        int rc = lock(d, err);
        if (rc != ERR_BUSY)
            return rc;
        (void)usleep(LOCK_PAUSE_US);
    }
    return err_set(err, ERR_CONFIG, "%s: another `enfilade run` is using %s", option_of(d), d->path);
}

/* With the set-group-ID bit, the files get the group that the directory has inherited, such as a pod's fsGroup. */
static mode_t directory_mode(const struct memory_directory *d)
{
    if (d->is_group_readable)
        return S_ISGID | 0750;
    return d->owner != NULL ? 0711 : 0700;
}

static int check(const struct memory_directory *d, struct err *err)
{
    struct stat st;
    if (d->is_ours && fchmod(d->fd, directory_mode(d)) != 0)
        return file_fault(d->path, errno, "written", err);

    /* Anybody else who can write to the directory could replace the files. */
    if (fstat(d->fd, &st) != 0 || st.st_uid != geteuid() || (st.st_mode & (S_IWGRP | S_IWOTH)) != 0)
        return err_set(err, ERR_CONFIG,
                       "%s: %s must belong to you and not be writable by others: name a new directory in it",
                       option_of(d), d->path);

    if (!is_in_memory(d->path))
        return err_set(err, ERR_CONFIG, "%s: %s is not on tmpfs or ramfs, so the secrets would be written to a disk",
                       option_of(d), d->path);

    if (d->is_group_readable && (st.st_mode & S_IXGRP) == 0)
        return err_set(err, ERR_CONFIG, "%s: the group cannot enter %s: run chmod g+xs on it", option_of(d), d->path);

    bool is_open_to_group = d->owner != NULL && st.st_gid == d->owner->gid && (st.st_mode & S_IXGRP) != 0;
    if (d->owner != NULL && !is_open_to_group && (st.st_mode & S_IXOTH) == 0)
        return err_set(err, ERR_CONFIG, "%s: the owner of the files cannot enter %s: run chmod o+x on it", option_of(d),
                       d->path);
    return 0;
}

static bool has_all_files(const struct memory_directory *d)
{
    for (size_t i = 0; i < d->bindings->count; i++)
        if (faccessat(d->fd, d->bindings->at[i].variable, F_OK, 0) != 0)
            return false;
    return faccessat(d->fd, READY, F_OK, 0) == 0;
}

int memory_directory_open(struct memory_directory *d, const char *path, struct err *err)
{
    if (d->owner != NULL && d->owner->uid == geteuid())
        d->owner = NULL;

    TRY(make_and_lock(d, path, err));
    int rc = check(d, err);
    if (rc == 0 && !d->stays)
        rc = start_cleaner(d, err);
    if (rc == 0 && d->marks_ready) {
        d->was_ready = has_all_files(d);
        if (!d->was_ready)
            (void)unlinkat(d->fd, READY, 0);
    }

    d->is_open = rc == 0;
    if (rc != 0 && d->is_ours)
        (void)rmdir(d->path);
    if (rc != 0)
        (void)close(d->fd);
    return rc;
}

void memory_directory_close(struct memory_directory *d)
{
    if (!d->is_open)
        return;

    if (!d->stays)
        stop_cleaner(d);
    else if (d->is_ours)
        (void)rmdir(d->path); /* fails unless nothing was written */
    (void)close(d->fd);
    d->is_open = false;
}

/* ---- writing */

static bool is_due(const struct binding *b)
{
    return bindings_is_file(b) && bindings_is_changed(b);
}

static int stage(const struct memory_directory *d, const struct binding *b, struct err *err)
{
    staged_name staged;
    (void)unlinkat(d->fd, stage_name(b, staged), 0);
    CLEANUP(descriptor_close) int fd = openat(d->fd, staged, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0400);

    const mode_t mode = d->is_group_readable ? 0440 : 0400;
    bool is_written = fd >= 0 && fchmod(fd, mode) == 0 && io_write_all(fd, secret_borrow(b->value)) == 0 &&
                      (d->owner == NULL || fchown(fd, d->owner->uid, d->owner->gid) == 0);
    if (!is_written)
        return err_set(err, ERR_IO, "cannot write %s/%s: %s", d->path, b->variable, strerror(errno));
    return 0;
}

static int mark_ready(const struct memory_directory *d, struct err *err)
{
    CLEANUP(descriptor_close) int fd = openat(d->fd, READY, O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0444);
    if (fd < 0)
        return file_fault(d->path, errno, "written", err);
    return 0;
}

int memory_directory_update(const struct memory_directory *d, struct err *err)
{
    staged_name staged;
    int rc = 0;

    /* All files are written under temporary names first, so that a failed write replaces none of them. */
    for (size_t i = 0; rc == 0 && i < d->bindings->count; i++)
        if (is_due(&d->bindings->at[i]))
            rc = stage(d, &d->bindings->at[i], err);

    for (size_t i = 0; i < d->bindings->count; i++) {
        const struct binding *b = &d->bindings->at[i];
        if (rc == 0 && is_due(b) && renameat(d->fd, stage_name(b, staged), d->fd, b->variable) != 0)
            rc = err_set(err, ERR_IO, "cannot replace %s/%s: %s", d->path, b->variable, strerror(errno));
        if (rc != 0 && is_due(b))
            (void)unlinkat(d->fd, stage_name(b, staged), 0);
    }

    if (rc == 0 && d->marks_ready)
        return mark_ready(d, err);
    return rc;
}
