/* pipe_form: feeds the pipe from the job's loop, because the command need not read all of it. */
#include "orchestrator/cli/run/pipe_form.h"
#include "common/base/io.h"
#include "orchestrator/cli/run/export.h"
#include "orchestrator/cli/run/job.h"
#include "orchestrator/cli/run/program.h"
#include "orchestrator/cli/secret_value.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

struct feed {
    struct secret *secret;
    size_t written;
    int reading, writing; /* `writing` is -1 once the secret has been wiped */
};

static void feed_close(struct feed *f)
{
    if (f->writing >= 0)
        (void)close(f->writing);
    f->writing = -1;
    secret_free(f->secret);
    f->secret = NULL;
}

/* Writes what fits. The secret is wiped as soon as the pipe has it, or has no reader. */
static void feed_step(struct feed *f)
{
    if (f->writing < 0)
        return;

    struct bytes all = secret_borrow(f->secret);
    ssize_t len = write(f->writing, all.p + f->written, all.len - f->written);
    f->written += len > 0 ? (size_t)len : 0;
    if (f->written == all.len || (len < 0 && errno != EAGAIN))
        feed_close(f);
}

/* Executes the command with the pipe's reading end as its descriptor. Returns an exit code if that fails. */
static int become(const struct pipe_form *form, int reading)
{
    bool is_in_place;
    if (reading != form->fd)
        is_in_place = dup2(reading, form->fd) == form->fd;
    else
        is_in_place = fcntl(reading, F_SETFD, 0) == 0;

    if (is_in_place) {
        signal(SIGPIPE, SIG_DFL);
        execvp(form->command[0], form->command);
    }
    return program_fail(form->command[0]);
}

/* With --exec, no process stays to feed the pipe, so the pipe must hold the whole secret. */
static int run_instead(const struct pipe_form *form, struct feed *f, struct err *err)
{
    int len = (int)secret_len(f->secret);
    bool fits = fcntl(f->writing, F_GETPIPE_SZ) >= len || fcntl(f->writing, F_SETPIPE_SZ, len) >= len;
    if (!fits || io_write_all(f->writing, secret_borrow(f->secret)) != 0)
        return err_set(err, ERR_INTERNAL,
                       "--exec: the secret does not fit into a pipe: raise fs.pipe-max-size, or omit --exec: %s",
                       strerror(errno));

    feed_close(f);
    return become(form, f->reading);
}

static int run_child(const struct pipe_form *form, struct job *j, struct feed *f, struct err *err)
{
    bool is_child;
    TRY(job_open(j, err));
    TRY(job_fork(j, &is_child, err));
    if (is_child) {
        (void)sigprocmask(SIG_SETMASK, &j->inherited_mask, NULL);
        _exit(become(form, f->reading));
    }

    (void)close(f->reading);
    (void)fcntl(f->writing, F_SETFL, O_NONBLOCK);
    while (j->state != JOB_ENDED) {
        struct pollfd fds[JOB_FDS + 1];
        feed_step(f);
        fds[JOB_FDS] = (struct pollfd){.fd = f->writing, .events = POLLOUT};
        (void)poll(fds, JOB_FDS + 1, job_prepare(j, fds));
        job_step(j);
    }

    /* A daemon that the command has left behind must not take a part of the secret for the whole. */
    if (f->writing >= 0 && fcntl(f->writing, F_SETFL, 0) == 0) {
        (void)sigprocmask(SIG_SETMASK, &j->inherited_mask, NULL);
        while (f->writing >= 0)
            feed_step(f);
    }
    return j->exit_code;
}

/* Descriptors 0 to 3 must not be handed out to our own sockets. */
static void reserve_descriptors(void)
{
    int fd = open("/dev/null", O_RDWR);
    while (fd >= 0 && fd < PIPE_FORM_FD)
        fd = open("/dev/null", O_RDWR);
    if (fd > PIPE_FORM_FD)
        close(fd);
    else if (fd == PIPE_FORM_FD)
        (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
}

/* Returns an exit code or an error. */
static int run_command(const struct pipe_form *form, struct job *j, struct feed *f, struct err *err)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return err_set(err, ERR_IO, "cannot create a pipe: %s", strerror(errno));

    f->reading = ends[0];
    f->writing = ends[1];
    if (form->exec)
        return run_instead(form, f, err);
    return run_child(form, j, f, err);
}

int pipe_form_run(const struct pipe_form *form, struct walk_call *call)
{
    struct job job = {.stop_ms = form->stop_ms, .is_quiet = call->json};
    struct feed feed = {.writing = -1};
    struct err err = {0};

    reserve_descriptors();
    int result = form->is_export ? export_open(call, form->reference, &feed.secret, &err)
                                 : secret_value_open(call, form->reference, &feed.secret);
    if (result == EXIT_DONE)
        result = run_command(form, &job, &feed, &err);

    feed_close(&feed);
    job_close(&job);
    return result >= 0 ? result : cli_fail(&err, call->json);
}
