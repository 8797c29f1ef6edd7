/* user: changes the effective uid for file access, and the real uid for child processes. */
#include "orchestrator/admin/node/user.h"
#include "common/base/file.h"
#include "orchestrator/admin/admin.h"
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
                       "there is no user %s: install the package enfilade-node, or name a plain "
                       "directory with --dir",
                       name);
    *ret = (struct user){name, p->pw_uid, p->pw_gid};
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
    cli_remove_folder(path);
    switch_back(u);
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

static _Noreturn void execute(const struct user *u, const struct user_command *c, pid_t parent)
{
    char *words[USER_WORDS_MAX]; /* execvp changes none of them */
    memcpy(words, c->words, sizeof(words));
    if (redirect(c->in, O_RDONLY, STDIN_FILENO) && redirect(c->out, O_WRONLY | O_CREAT | O_TRUNC, STDOUT_FILENO) &&
        drop_privileges(u) && chdir(c->directory != NULL ? c->directory : "/") == 0 &&
        prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent)
        execvp(words[0], words);
    dprintf(STDERR_FILENO, "enfilade: cannot run %s: %s\n", words[0], strerror(errno));
    _exit(127);
}

int user_run(const struct user *u, const struct user_command *c, struct err *err)
{
    int status = 0;
    pid_t parent = getpid(), child = fork();
    if (child == 0)
        execute(u, c, parent);
    if (child < 0 || waitpid(child, &status, 0) < 0)
        return err_set(err, ERR_IO, "cannot run %s: %s", c->words[0], strerror(errno));
    int code = WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_INTERNAL;
    if (code == EXIT_DONE)
        return 0;
    return err_set(err,
                   code == EXIT_USAGE         ? ERR_CONFIG
                   : code == EXIT_UNAVAILABLE ? ERR_UNAVAILABLE
                                              : ERR_IO,
                   "%s %s failed: fix the problem that it reported above, then run this command again", c->words[0],
                   c->words[1]);
}
