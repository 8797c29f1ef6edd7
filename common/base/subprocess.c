/* subprocess: translates the options into the file actions and attributes of posix_spawn. */
#include "common/base/subprocess.h"
#include "common/base/io.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* `input` and `output` are the program's ends of the pipes, or -1. Returns false without memory. */
static bool add_file_actions(const struct subprocess_options *o, int input, int output,
                             posix_spawn_file_actions_t *files)
{
    if (input >= 0 && posix_spawn_file_actions_adddup2(files, input, STDIN_FILENO) != 0)
        return false;
    if (output >= 0 && posix_spawn_file_actions_adddup2(files, output, STDOUT_FILENO) != 0)
        return false;
    if (o->output == SUBPROCESS_OUTPUT_DISCARDED &&
        posix_spawn_file_actions_addopen(files, STDOUT_FILENO, "/dev/null", O_WRONLY, 0) != 0)
        return false;
    if (o->directory != NULL && posix_spawn_file_actions_addchdir_np(files, o->directory) != 0)
        return false;

    if (!o->is_isolated)
        return true;
    return posix_spawn_file_actions_adddup2(files, STDOUT_FILENO, STDERR_FILENO) == 0 &&
           posix_spawn_file_actions_addclosefrom_np(files, STDERR_FILENO + 1) == 0;
}

/* The library's thread blocks every signal, and the program must not inherit that. */
static void isolate(posix_spawnattr_t *attributes)
{
    sigset_t none, all;
    sigemptyset(&none);
    sigfillset(&all);
    posix_spawnattr_setsigmask(attributes, &none);
    posix_spawnattr_setsigdefault(attributes, &all);
    posix_spawnattr_setflags(attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
}

/* Returns 0 or an errno value. */
static int spawn(const struct subprocess_options *o, int input, int output, pid_t *ret_pid)
{
    char *const *environment = o->environment != NULL ? (char *const *)o->environment : environ;
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    posix_spawn_file_actions_init(&files);
    posix_spawnattr_init(&attributes);
    if (o->is_isolated)
        isolate(&attributes);

    int error = ENOMEM;
    if (add_file_actions(o, input, output, &files))
        error = posix_spawnp(ret_pid, o->words[0], &files, &attributes, (char *const *)o->words, environment);

    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&attributes);
    return error;
}

void subprocess_close_pipe(int *fd)
{
    if (*fd >= 0)
        (void)close(*fd);
    *fd = -1;
}

int subprocess_start(const struct subprocess_options *o, struct subprocess *ret, struct err *err)
{
    int in[2] = {-1, -1}, out[2] = {-1, -1};
    pid_t pid = 0;
    bool has_pipes = !o->has_input_pipe || (pipe2(in, O_CLOEXEC) == 0 && io_write_all(in[1], o->input) == 0);
    if (has_pipes && o->output == SUBPROCESS_OUTPUT_PIPE)
        has_pipes = pipe2(out, O_CLOEXEC) == 0;
    int error = errno;
    if (has_pipes)
        error = spawn(o, in[0], out[1], &pid);
    subprocess_close_pipe(&in[0]);
    subprocess_close_pipe(&out[1]);

    if (has_pipes && error == 0) {
        *ret = (struct subprocess){.pid = pid, .input = in[1], .output = out[0]};
        return 0;
    }

    subprocess_close_pipe(&in[1]);
    subprocess_close_pipe(&out[0]);
    if (error == ENOENT || error == EACCES || error == ENOEXEC || error == ENOTDIR)
        return err_set(err, ERR_CONFIG, "cannot be run: %s: check its path, mode and #! line", strerror(error));
    return err_set(err, ERR_IO, "cannot be run: %s", strerror(error));
}

int subprocess_wait(struct subprocess *p)
{
    int status = -1;
    if (p->pid == 0)
        return status;

    subprocess_close_pipe(&p->input);
    subprocess_close_pipe(&p->output);
    while (waitpid(p->pid, &status, 0) < 0 && errno == EINTR)
        continue;
    p->pid = 0;
    return status;
}

int subprocess_capture(struct subprocess_options o, struct buf *output, int *ret_status, struct err *err)
{
    struct subprocess p = {.pid = 0};
    o.output = SUBPROCESS_OUTPUT_PIPE;
    TRY(subprocess_start(&o, &p, err));

    subprocess_close_pipe(&p.input);
    const int rc = io_read_all(p.output, output);
    const int status = subprocess_wait(&p);

    if (rc != 0 || status == -1)
        return err_set(err, ERR_IO, "its output is too long or cannot be read");
    *ret_status = status;
    return 0;
}

int subprocess_run(const char *const *words, const char *directory, struct err *err)
{
    const struct subprocess_options o = {.words = words, .directory = directory, .output = SUBPROCESS_OUTPUT_DISCARDED};
    struct subprocess p = {.pid = 0};
    if (subprocess_start(&o, &p, err) != 0)
        return err_wrap(err, ERR_INTERNAL, "%s", words[0]);

    const int status = subprocess_wait(&p);
    if (status == 0)
        return 0;
    return err_set(err, ERR_INTERNAL, "%s %s failed with exit code %d", words[0], words[1],
                   WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
}
