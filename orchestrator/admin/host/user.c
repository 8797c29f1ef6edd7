/* user: changes the effective uid for file access, and the real uid for child processes. */
#include "orchestrator/admin/host/user.h"
#include "common/base/file.h"
#include "orchestrator/admin/base/admin.h"
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define TEXT_MAX 65536u

int user_find(const char *name, struct user *ret, struct err *err)
{
    const struct passwd *p = getpwnam(name);
    if (p == NULL)
        return err_set(err, ERR_CONFIG,
                       "there is no user %s: install the package enfilade-node, or name a plain directory with --dir",
                       name);
    *ret = (struct user){.name = name, .uid = p->pw_uid, .gid = p->pw_gid};
    return 0;
}

int user_make_directory(const struct user *u, const char *path, unsigned mode, struct err *err)
{
    bool is_new = access(path, F_OK) != 0;
    TRY(file_make_folder(path, mode, err));

    if ((is_new || u->name != NULL) && chmod(path, mode) != 0)
        return file_fault(path, errno, "given its mode", err);
    if (u->name != NULL && chown(path, u->uid, u->gid) != 0)
        return file_fault(path, errno, "given to its user", err);
    return 0;
}

/* Only root switches users. It must not continue with the wrong rights if that fails. */
static void switch_user(const struct user *u)
{
    if (u->name != NULL && (setegid(u->gid) != 0 || seteuid(u->uid) != 0))
        abort();
}

static void switch_back(const struct user *u)
{
    if (u->name != NULL && (seteuid(getuid()) != 0 || setegid(getgid()) != 0))
        abort();
}

int user_read(const struct user *u, const char *path, struct buf *ret, struct err *err)
{
    switch_user(u);
    int rc = file_read(path, TEXT_MAX, ret, err);
    switch_back(u);
    return rc;
}

int user_write(const struct user *u, const char *path, struct bytes text, struct err *err)
{
    switch_user(u);
    int rc = file_write(path, text, 0600, err);
    switch_back(u);
    return rc;
}

void user_remove(const struct user *u, const char *path)
{
    switch_user(u);
    file_remove_tree(path);
    switch_back(u);
}

int user_open(const struct user *u, const char *path)
{
    switch_user(u);
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    switch_back(u);
    return fd;
}

int user_call(const struct user *u, int (*function)(void *arg, struct err *err), void *arg, struct err *err)
{
    switch_user(u);
    int rc = function(arg, err);
    switch_back(u);
    return rc;
}

static int replace_secret(const char *path, const struct secret *text, struct err *err)
{
    char part[PATH_MAX + 8];
    (void)snprintf(part, sizeof(part), "%s.part", path);
    (void)unlink(part);
    TRY(file_write_private(part, secret_borrow(text), err));
    if (chmod(part, 0400) != 0 || rename(part, path) != 0)
        return file_fault(path, errno, "written", err);
    return file_sync_folder(path, err);
}

int user_copy_secret(const struct user *reader, const char *from, const struct user *writer, const char *to,
                     struct err *err)
{
    struct secret *text = NULL;
    switch_user(reader);
    int rc = file_read_private(from, &text, NULL, err);
    switch_back(reader);
    TRY(rc);

    switch_user(writer);
    rc = replace_secret(to, text, err);
    switch_back(writer);
    secret_free(text);
    return rc;
}

static bool redirect(const char *path, int flags, int to)
{
    int fd = open(path != NULL ? path : "/dev/null", flags | O_CLOEXEC, 0600);
    return fd >= 0 && dup2(fd, to) >= 0;
}

static bool drop_privileges(const struct user *u)
{
    return u->name == NULL || (initgroups(u->name, u->gid) == 0 && setgid(u->gid) == 0 && setuid(u->uid) == 0);
}

static bool enter_directory(const struct user *u, const struct user_command *c)
{
    const char *directory = c->directory != NULL ? c->directory : u->directory;
    return chdir(directory != NULL ? directory : "/") == 0;
}

static _Noreturn void execute(const struct user *u, const struct user_command *c, pid_t parent)
{
    char *words[USER_WORDS_MAX]; /* execvp changes none of them */
    memcpy(words, c->words, sizeof(words));

    /* /dev/stdin cannot be opened again if it is a socket. */
    bool is_ready = bytes_is(bytes_str(c->in), "/dev/stdin") || redirect(c->in, O_RDONLY, STDIN_FILENO);
    if (is_ready && c->out_fd > 0)
        is_ready = dup2(c->out_fd, STDOUT_FILENO) >= 0;
    else if (is_ready && !c->prints)
        is_ready = redirect(c->out, O_WRONLY | O_CREAT | O_TRUNC, STDOUT_FILENO);
    is_ready = is_ready && drop_privileges(u) && enter_directory(u, c);

    /* A change of user clears the signal, so it is set last. The parent may have died before that. */
    if (is_ready && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent)
        execvp(words[0], words);

    dprintf(STDERR_FILENO, "enfilade: cannot run %s: %s\n", words[0], strerror(errno));
    _exit(127);
}

static int await_child(pid_t child, const struct user_command *c, struct err *err)
{
    int status = 0;
    if (child < 0 || waitpid(child, &status, 0) < 0)
        return err_set(err, ERR_IO, "cannot run %s: %s", c->words[0], strerror(errno));

    int code = WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_INTERNAL;
    if (code == EXIT_DONE)
        return 0;

    int rc = ERR_IO;
    if (code == EXIT_USAGE)
        rc = ERR_CONFIG;
    else if (code == EXIT_UNAVAILABLE)
        rc = ERR_UNAVAILABLE;
    return err_set(err, rc, "%s %s failed: fix the problem that it reported above, then run this command again",
                   c->words[0], c->words[1]);
}

void user_command_add_flag(struct user_command *c, const char *name, bool is_set)
{
    size_t count = 0;
    while (c->words[count] != NULL)
        count++;
    assert(count + 1 < USER_WORDS_MAX);
    if (is_set)
        c->words[count] = name;
}

void user_command_add_option(struct user_command *c, const char *name, const char *value)
{
    user_command_add_flag(c, name, value != NULL);
    user_command_add_flag(c, value, value != NULL);
}

int user_run(const struct user *u, const struct user_command *c, struct err *err)
{
    pid_t parent = getpid(), child = fork();
    if (child == 0)
        execute(u, c, parent);
    return await_child(child, c, err);
}

int user_run_reading(const struct user *u, const struct user_command *c,
                     int (*reader)(void *arg, int fd, struct err *err), void *arg, struct err *err)
{
    struct user_command printing = *c;
    int output[2];
    if (pipe2(output, O_CLOEXEC) != 0)
        return err_set(err, ERR_IO, "cannot run %s: %s", c->words[0], strerror(errno));

    printing.prints = true;
    pid_t parent = getpid(), child = fork();
    if (child == 0) {
        if (dup2(output[1], STDOUT_FILENO) < 0)
            _exit(127);
        execute(u, &printing, parent);
    }

    (void)close(output[1]);
    int rc = child > 0 ? reader(arg, output[0], err) : 0;
    (void)close(output[0]);

    int exit_rc = await_child(child, c, rc == 0 ? err : NULL);
    return rc != 0 ? rc : exit_rc;
}

/* A POSIX lock belongs to one process, survives exec, and ends with that process. */
static bool hold_pid_file(const char *path)
{
    struct flock lock = {.l_type = F_WRLCK};
    int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW, 0600);
    return fd >= 0 && fcntl(fd, F_SETLK, &lock) == 0 && ftruncate(fd, 0) == 0 && dprintf(fd, "%d\n", (int)getpid()) > 0;
}

/* The program keeps none of the caller's descriptors, because a shell's `$(...)` would wait for it. It must also be
 * able to receive SIGTERM, and must not report to the caller's service manager. Returns the new number of `report`. */
static int forget_caller(int report)
{
    const int kept = STDERR_FILENO + 1;
    (void)dup3(report, kept, O_CLOEXEC); /* fails only if it has that number already */
    closefrom(kept + 1);

    sigset_t none;
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)signal(SIGTERM, SIG_DFL);
    (void)unsetenv("NOTIFY_SOCKET");
    return kept;
}

/* Sends errno to `report` if it fails. A successful exec closes that descriptor. */
static _Noreturn void execute_detached(const struct user *u, const struct user_command *c, const char *pid_file,
                                       int report)
{
    char *words[USER_WORDS_MAX];
    memcpy(words, c->words, sizeof(words));

    report = forget_caller(report);
    bool is_ready = hold_pid_file(pid_file) && redirect(NULL, O_RDONLY, STDIN_FILENO) &&
                    redirect(c->out, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW, STDOUT_FILENO) &&
                    dup2(STDOUT_FILENO, STDERR_FILENO) >= 0;
    if (is_ready && drop_privileges(u) && enter_directory(u, c))
        execvp(words[0], words);

    int error = errno;
    (void)!write(report, &error, sizeof(error));
    _exit(127);
}

int user_start(const struct user *u, const struct user_command *c, const char *pid_file, struct err *err)
{
    int report[2], error = 0, status = 0;
    if (pipe2(report, O_CLOEXEC) != 0)
        return err_set(err, ERR_IO, "cannot start %s: %s", c->words[0], strerror(errno));

    /* The child forks again and exits, so that the program is not a child of this process. */
    pid_t child = fork();
    if (child == 0) {
        pid_t program = setsid() >= 0 ? fork() : -1;
        if (program == 0)
            execute_detached(u, c, pid_file, report[1]);
        _exit(program > 0 ? 0 : 1);
    }

    (void)close(report[1]);
    bool has_forked = child >= 0 && waitpid(child, &status, 0) >= 0 && status == 0;
    if (!has_forked || read(report[0], &error, sizeof(error)) < 0)
        error = EAGAIN;
    (void)close(report[0]);
    if (error != 0)
        return err_set(err, ERR_IO, "cannot start %s: %s", c->words[0], strerror(error));
    return 0;
}
