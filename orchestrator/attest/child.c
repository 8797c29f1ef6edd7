/* child: uses posix_spawn, which does not run the host program's fork handlers. */
#include "orchestrator/attest/child.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define BLOCK_LEN 4096
#define PIPE_BLOCKS 16 /* a full pipe */

/* Returns 0 or an errno value. Our thread blocks every signal, and the program must not inherit that. */
static int spawn(const char *const *argv, int input, int output, pid_t *ret_pid)
{
    posix_spawn_file_actions_t files;
    posix_spawnattr_t how;
    sigset_t none, all;
    sigemptyset(&none);
    sigfillset(&all);
    posix_spawn_file_actions_init(&files);
    posix_spawnattr_init(&how);
    posix_spawnattr_setsigmask(&how, &none);
    posix_spawnattr_setsigdefault(&how, &all);
    posix_spawnattr_setflags(&how, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    int error = ENOMEM;
    if (posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO) == 0 &&
        posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO) == 0 &&
        posix_spawn_file_actions_adddup2(&files, output, STDERR_FILENO) == 0 &&
        posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1) == 0)
        error = posix_spawnp(ret_pid, argv[0], &files, &how, (char *const *)argv, environ);
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&how);
    return error;
}

static void drop(int *fd)
{
    if (*fd >= 0)
        (void)close(*fd);
    *fd = -1;
}

int child_start(struct child *c, const char *const *argv, struct bytes input, struct err *err)
{
    int in[2] = {-1, -1}, out[2] = {-1, -1};
    *c = (struct child){.output = -1};
    bool ready = pipe2(in, O_CLOEXEC) == 0 && pipe2(out, O_CLOEXEC) == 0 && write(in[1], input.p, input.len) >= 0;
    int error = ready ? spawn(argv, in[0], out[1], &c->pid) : errno;
    drop(&in[0]);
    drop(&in[1]);
    drop(&out[1]);
    if (ready && error == 0) {
        c->output = out[0];
        return 0;
    }
    drop(&out[0]);
    if (error == ENOENT || error == EACCES || error == ENOEXEC || error == ENOTDIR)
        return err_set(err, ERR_CONFIG, "cannot be run: %s: check its path, mode and #! line", strerror(error));
    return err_set(err, ERR_IO, "cannot be run: %s", strerror(error));
}

/* Returns false if nothing was read. */
static bool read_output(struct child *c, int wait_ms)
{
    char text[CHILD_MESSAGE_MAX + BLOCK_LEN + 1];
    struct pollfd p = {.fd = c->output, .events = POLLIN};
    size_t len = strlen(c->message);
    if (poll(&p, 1, wait_ms) <= 0)
        return false;
    memcpy(text, c->message, len + 1);
    ssize_t n = read(c->output, text + len, BLOCK_LEN);
    if (n <= 0) {
        drop(&c->output);
        return false;
    }
    for (; n > 0; n--, len++)
        if (text[len] < ' ' || text[len] > '~')
            text[len] = ' ';
    text[len] = '\0';
    size_t kept = len < CHILD_MESSAGE_MAX ? len : CHILD_MESSAGE_MAX;
    memcpy(c->message, text + len - kept, kept + 1);
    return true;
}

/* Leaves the child a zombie, so that its pid cannot be reused before we kill the group. */
static int peek(const struct child *c, siginfo_t *ret)
{
    return waitid(P_PID, (id_t)c->pid, ret, WEXITED | WNOHANG | WNOWAIT);
}

bool child_has_ended(struct child *c, int wait_ms)
{
    siginfo_t info = {0};
    (void)read_output(c, c->output >= 0 ? wait_ms : 1);
    return peek(c, &info) != 0 || info.si_pid != 0;
}

int child_stop(struct child *c)
{
    siginfo_t info;
    int status = 0;
    if (peek(c, &info) == 0) {
        (void)kill(-c->pid, SIGKILL);
        (void)kill(c->pid, SIGKILL); /* it may have left its group */
        while (waitpid(c->pid, &status, 0) < 0 && errno == EINTR)
            continue;
    }
    for (int i = 0; i < PIPE_BLOCKS && read_output(c, 0); i++)
        continue;
    drop(&c->output);
    for (size_t len = strlen(c->message); len > 0 && c->message[len - 1] == ' '; len--)
        c->message[len - 1] = '\0';
    return status;
}
