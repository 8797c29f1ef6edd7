/* child: keeps the end of the program's output, and kills its process group. */
#include "orchestrator/attest/child.h"
#include "common/base/minmax.h"
#include "common/base/subprocess.h"
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define BLOCK_LEN 4096
#define PIPE_BLOCKS 16 /* a full pipe */

int child_start(struct child *c, const char *const *argv, struct bytes input, struct err *err)
{
    const struct subprocess_options options = {
        .words = argv, .has_input_pipe = true, .input = input, .output = SUBPROCESS_OUTPUT_PIPE, .is_isolated = true};
    struct subprocess started;
    TRY(subprocess_start(&options, &started, err));

    subprocess_close_pipe(&started.input);
    *c = (struct child){.pid = started.pid, .output = started.output};
    return 0;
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
        subprocess_close_pipe(&c->output);
        return false;
    }

    /* Replace control characters, so that the program's output cannot add lines or escape sequences to our message. */
    for (; n > 0; n--, len++)
        if (text[len] < ' ' || text[len] > '~')
            text[len] = ' ';
    text[len] = '\0';

    size_t kept = min_size(len, CHILD_MESSAGE_MAX);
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
    subprocess_close_pipe(&c->output);

    for (size_t len = strlen(c->message); len > 0 && c->message[len - 1] == ' '; len--)
        c->message[len - 1] = '\0';
    return status;
}
