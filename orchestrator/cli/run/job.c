/* job: reads a signalfd and the keeper's reports, and then decides what follows from both. */
#include "orchestrator/cli/run/job.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "orchestrator/cli/run/descendants.h"
#include "orchestrator/cli/run/keeper.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#define TICK_MS 100 /* while the job is being stopped, or this process computes */

static const struct {
    const char *name;
    int number;
} forwarded[] = {{"HUP", SIGHUP},   {"INT", SIGINT},   {"QUIT", SIGQUIT},  {"TERM", SIGTERM},
                 {"USR1", SIGUSR1}, {"USR2", SIGUSR2}, {"WINCH", SIGWINCH}};

int job_signal_number(const char *name)
{
    for (size_t i = 0; i < COUNT_OF(forwarded); i++)
        if (strcasecmp(name, forwarded[i].name) == 0)
            return forwarded[i].number;
    return 0;
}

static void say(const struct job *j, const char *text)
{
    if (!j->is_quiet)
        fprintf(stderr, "enfilade: %s\n", text);
}

/* ---- starting */

static int take_signals(struct job *j)
{
    (void)sigprocmask(SIG_BLOCK, &j->signal_set, NULL);
    return signalfd(j->signals, &j->signal_set, SFD_CLOEXEC | SFD_NONBLOCK);
}

int job_open(struct job *j, struct err *err)
{
    sigemptyset(&j->signal_set);
    sigaddset(&j->signal_set, SIGCHLD);
    sigaddset(&j->signal_set, SIGPIPE); /* the command must not lose its files because our stderr was closed */
    for (size_t i = 0; i < COUNT_OF(forwarded); i++)
        sigaddset(&j->signal_set, forwarded[i].number);

    (void)signal(SIGCHLD, SIG_DFL);
    (void)sigprocmask(SIG_BLOCK, NULL, &j->inherited_mask);

    j->signals = j->reports = -1;
    j->signals = take_signals(j);
    j->is_open = j->signals >= 0;
    if (!j->is_open)
        return err_set(err, ERR_IO, "signalfd: %s", strerror(errno));
    return 0;
}

/* Returns as fork does. */
static pid_t fork_below_keeper(struct job *j)
{
    int ends[2];
    struct keeper_report first = {.value = -ECHILD};
    if (pipe2(ends, O_CLOEXEC) != 0)
        return -1;

    pid_t keeper = keeper_fork(ends[1]);
    if (keeper == 0)
        return 0;
    if (keeper < 0)
        first.value = -errno;

    (void)close(ends[1]);
    (void)!read(ends[0], &first, sizeof(first));
    if (first.value < 0) {
        (void)close(ends[0]);
        errno = -first.value;
        return -1;
    }

    (void)fcntl(ends[0], F_SETFL, O_NONBLOCK);
    j->keeper = keeper;
    j->reports = ends[0];
    return first.value;
}

int job_fork(struct job *j, bool *ret_is_child, struct err *err)
{
    j->has_keeper = keeper_prepare();
    if (!j->has_keeper && j->is_watched && !j->is_restarting)
        say(j, "warning: the processes that the command starts cannot be followed, so they are not stopped with it: "
               "mount /proc");

    /* From now on, this process is suspended only when the command is. */
    sigaddset(&j->signal_set, SIGTSTP);
    sigaddset(&j->signal_set, SIGTTIN);
    sigaddset(&j->signal_set, SIGTTOU);
    sigaddset(&j->signal_set, SIGCONT);
    (void)take_signals(j);

    pid_t pid = j->has_keeper ? fork_below_keeper(j) : keeper_fork_tied();
    if (pid < 0)
        return err_set(err, ERR_IO, "cannot start a process: %s", strerror(errno));

    *ret_is_child = pid == 0;
    j->command = pid;
    j->state = JOB_RUNNING;
    j->is_empty = j->is_restarting = j->is_killing = false;
    return 0;
}

/* ---- signalling */

static size_t signal_others(const struct job *j, int number)
{
    return descendants_signal(j->keeper, DESCENDANTS_ALL, j->command, number);
}

/* After the command's end, the daemons that it has left take its place. */
static void signal_command(const struct job *j, int number)
{
    if (j->command > 0)
        (void)kill(j->command, number);
    else
        (void)descendants_signal(j->keeper, 1, 0, number);
}

/* A suspended process handles SIGTERM only after SIGCONT. */
static void terminate_others(struct job *j)
{
    if (signal_others(j, SIGTERM) > 0)
        (void)signal_others(j, SIGCONT);
    j->terminate_at_ms = 0;
}

static void terminate(struct job *j)
{
    if (j->command > 0)
        (void)kill(j->command, SIGTERM);
    if (j->terminate_at_ms == 0)
        j->terminate_at_ms = clock_system_monotonic_ms() + j->stop_ms / 2;
}

bool job_takes_changes(const struct job *j, bool by_restart)
{
    return j->state == JOB_RUNNING && !j->is_restarting && !(by_restart && j->is_asked_to_stop);
}

void job_notify(struct job *j, int number)
{
    j->is_asked_to_stop = j->is_asked_to_stop || number == SIGTERM || number == SIGINT;
    if (number == SIGTERM)
        terminate(j);
    else
        signal_command(j, number);
}

void job_restart(struct job *j)
{
    j->is_restarting = true;
    j->kill_at_ms = clock_system_monotonic_ms() + j->stop_ms;
    terminate(j);
}

/* ---- events */

static void forget_keeper(struct job *j)
{
    if (j->keeper > 0) {
        (void)close(j->reports);
        (void)waitpid(j->keeper, NULL, 0);
    }
    j->reports = -1;
    j->keeper = j->command = 0;
    j->is_empty = true;
}

static void read_reports(struct job *j)
{
    struct keeper_report r;
    ssize_t len = -1;
    while (j->keeper > 0 && (len = read(j->reports, &r, sizeof(r))) == (ssize_t)sizeof(r)) {
        if (r.kind == KEEPER_EMPTY) {
            forget_keeper(j);
        } else {
            j->command = 0;
            j->status = r.value;
        }
    }

    if (len == 0) {
        say(j, "the process " KEEPER_NAME " was killed, so the command is killed too");
        descendants_kill();
        forget_keeper(j);
        j->status = W_EXITCODE(0, SIGKILL);
        j->is_asked_to_stop = true;
    }
}

static bool is_ignored(int number)
{
    struct sigaction action;
    bool suspends = number == SIGTSTP || number == SIGTTIN || number == SIGTTOU;
    bool does_not_end = suspends || number == SIGCONT || number == SIGWINCH;
    return does_not_end || (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN);
}

/* The terminal signals our whole process group, except that a hangup goes only to the session's leader. A command that
 * has made a group of its own, as timeout(1) does, would have been that group's leader without `run`. */
static void forward(struct job *j, int number, bool is_from_terminal)
{
    if (number == SIGTERM)
        terminate(j);
    else if (number == SIGCONT && j->keeper > 0)
        (void)kill(j->keeper, SIGCONT);
    else if (!is_from_terminal || number == SIGHUP || number == SIGCONT)
        signal_command(j, number);
    else if (j->command > 0 && getpgid(j->command) == j->command)
        (void)kill(-j->command, number);
}

static void on_signal(struct job *j, int number, bool is_from_terminal)
{
    bool is_hangup = number == SIGHUP && is_from_terminal;
    bool asks_to_stop = number == SIGTERM || number == SIGINT || number == SIGQUIT || is_hangup;

    if (j->state == JOB_WAITING && !is_ignored(number)) {
        j->exit_code = EXIT_SIGNAL + number;
        j->state = JOB_ENDED;
    }

    if (number == SIGINT && is_from_terminal) {
        if (j->is_interrupted && j->state == JOB_DRAINING)
            j->kill_at_ms = clock_system_monotonic_ms();
        j->is_interrupted = true;
    }

    j->is_asked_to_stop = j->is_asked_to_stop || (asks_to_stop && (number == SIGTERM || !is_ignored(number)));
    forward(j, number, is_from_terminal);
}

static void read_signals(struct job *j)
{
    struct signalfd_siginfo info;
    while (read(j->signals, &info, sizeof(info)) == (ssize_t)sizeof(info)) {
        bool is_from_keeper = j->keeper > 0 && (pid_t)info.ssi_pid == j->keeper;
        if (info.ssi_signo != SIGCHLD && info.ssi_signo != SIGPIPE && !is_from_keeper)
            on_signal(j, (int)info.ssi_signo, info.ssi_code > 0);
    }
}

/* As the first process of a container, we also inherit the orphans. An attester's process is left to its thread. */
static void reap(struct job *j)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG | __WNOTHREAD | (j->has_keeper ? 0 : WUNTRACED))) > 0;) {
        if (j->has_keeper || pid != j->command)
            continue;
        if (WIFSTOPPED(status)) {
            (void)raise(SIGSTOP);
        } else {
            j->status = status;
            forget_keeper(j);
        }
    }
}

/* ---- deciding */

/* A command such as a shell gives the terminal to a group of its own, and does not return it when it is killed. */
static void reclaim_terminal(void)
{
    int terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC);
    if (terminal < 0)
        return;
    pid_t group = tcgetpgrp(terminal);
    if (group > 1 && kill(-group, 0) != 0 && errno == ESRCH)
        (void)tcsetpgrp(terminal, getpgrp()); /* works from the background, because SIGTTOU is blocked */

    (void)close(terminal);
}

static void on_command_ended(struct job *j)
{
    bool has_exited_by_itself = WIFEXITED(j->status) && !j->is_asked_to_stop && !j->is_restarting;
    if (has_exited_by_itself && !j->is_watched) {
        if (j->keeper > 0)
            (void)kill(j->keeper, SIGKILL); /* which releases the other processes */
        forget_keeper(j);
    } else if (!has_exited_by_itself || WEXITSTATUS(j->status) != 0) {
        j->state = JOB_DRAINING;
        terminate_others(j);
        if (j->kill_at_ms == 0)
            j->kill_at_ms = clock_system_monotonic_ms() + j->stop_ms;
    }
}

static void on_empty(struct job *j)
{
    j->terminate_at_ms = j->kill_at_ms = 0;
    j->exit_code = WIFEXITED(j->status) ? WEXITSTATUS(j->status) : EXIT_SIGNAL + WTERMSIG(j->status);
    j->state = j->is_restarting && !j->is_asked_to_stop ? JOB_WAITING : JOB_ENDED;
    if (j->state == JOB_WAITING)
        reclaim_terminal();
}

static void on_time(struct job *j, uint64_t now_ms)
{
    if (j->terminate_at_ms != 0 && now_ms >= j->terminate_at_ms)
        terminate_others(j);

    if (j->kill_at_ms == 0 || now_ms < j->kill_at_ms)
        return;
    if (!j->is_killing)
        say(j, "the command's processes have not ended in time: killing them");
    j->is_killing = true;
    signal_command(j, SIGKILL);
    (void)signal_others(j, SIGKILL);
}

int job_prepare(const struct job *j, struct pollfd ret_fds[JOB_FDS])
{
    ret_fds[0] = (struct pollfd){.fd = j->signals, .events = POLLIN};
    ret_fds[1] = (struct pollfd){.fd = j->reports, .events = POLLIN};
    return j->terminate_at_ms != 0 || j->kill_at_ms != 0 ? TICK_MS : -1;
}

/* The signals are read after the reports, so a Ctrl-C that has ended the command is always known. */
void job_step(struct job *j)
{
    j->stepped_ms = clock_system_monotonic_ms();
    read_reports(j);
    read_signals(j);
    reap(j);

    if (j->state == JOB_RUNNING && j->command == 0)
        on_command_ended(j);
    if (j->state == JOB_RUNNING || j->state == JOB_DRAINING) {
        if (j->is_empty)
            on_empty(j);
        else
            on_time(j, clock_system_monotonic_ms());
    }
}

bool job_continues(struct job *j)
{
    if (clock_system_monotonic_ms() >= j->stepped_ms + TICK_MS)
        job_step(j);
    return j->state != JOB_ENDED;
}

void job_close(struct job *j)
{
    if (!j->is_open)
        return;

    forget_keeper(j);
    (void)close(j->signals);
    j->is_open = false;

    if (j->is_interrupted && j->exit_code == EXIT_SIGNAL + SIGINT) {
        sigset_t interrupt;
        sigemptyset(&interrupt);
        sigaddset(&interrupt, SIGINT);
        (void)sigprocmask(SIG_UNBLOCK, &interrupt, NULL);
        (void)raise(SIGINT);
    }
}
