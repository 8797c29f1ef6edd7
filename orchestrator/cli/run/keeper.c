/* keeper: executes this program again after fork, so that it keeps no copy of the secrets. */
#include "orchestrator/cli/run/keeper.h"
#include "common/base/io.h"
#include "common/base/macros.h"
#include "orchestrator/cli/run/descendants.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#define REPORTS STDOUT_FILENO
#define TICK_MS 100 /* only without a signalfd */

struct keeper {
    pid_t run, command;
    int signals;
    bool has_suspended_run, is_asked_to_continue;
};

static void report(int fd, struct keeper_report r)
{
    (void)!io_write_all(fd, BYTES_OF_VALUE(r));
}

static void read_signals(struct keeper *k)
{
    struct signalfd_siginfo info;
    while (read(k->signals, &info, sizeof(info)) == (ssize_t)sizeof(info))
        k->is_asked_to_continue = k->is_asked_to_continue || info.ssi_signo == SIGCONT;
}

/* A shell continues the whole process group. The SIGCONT that `run` then passes on must not undo a later stop. */
static void on_command_changed(struct keeper *k, int status)
{
    bool is_suspended = WIFSTOPPED(status);
    if ((is_suspended || k->has_suspended_run) && getppid() == k->run)
        (void)kill(k->run, is_suspended ? SIGSTOP : SIGCONT);

    k->has_suspended_run = is_suspended;
    read_signals(k);
    k->is_asked_to_continue = false;

    if (!is_suspended && !WIFCONTINUED(status)) {
        report(REPORTS, (struct keeper_report){KEEPER_ENDED, status});
        k->command = 0;
    }
}

/* Returns false if no child is left. */
static bool reap(struct keeper *k)
{
    int status;
    pid_t pid;
    while ((pid = waitpid(-1, &status, WNOHANG | WUNTRACED | WCONTINUED)) > 0)
        if (pid == k->command)
            on_command_changed(k, status);
    return pid == 0;
}

/* poll reports an error on a pipe that has lost its reader. */
static void keep(struct keeper *k)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGCHLD);
    sigaddset(&set, SIGCONT);
    k->signals = signalfd(-1, &set, SFD_NONBLOCK);

    struct pollfd fds[] = {{.fd = REPORTS}, {.fd = k->signals, .events = POLLIN}};
    while (reap(k)) {
        if (k->is_asked_to_continue && k->has_suspended_run)
            (void)kill(k->command, SIGCONT);
        k->is_asked_to_continue = false;

        (void)poll(fds, 2, k->signals >= 0 ? -1 : TICK_MS);
        read_signals(k);
        if (fds[0].revents != 0) {
            descendants_kill();
            (void)reap(k);
            return;
        }
    }

    report(REPORTS, (struct keeper_report){.kind = KEEPER_EMPTY});
}

int keeper_main(int argc, char **argv)
{
    if (argc != 3 || !descendants_can_be_found())
        return EXIT_USAGE;
    (void)prctl(PR_SET_NAME, KEEPER_NAME);
    keep(&(struct keeper){.run = (pid_t)strtol(argv[1], NULL, 10), .command = (pid_t)strtol(argv[2], NULL, 10)});
    return EXIT_DONE;
}

/* If the dynamic loader was run by hand, AT_BASE is 0 and /proc/self/exe is the loader. */
bool keeper_prepare(void)
{
    return descendants_can_be_found() && getauxval(AT_BASE) != 0 && prctl(PR_SET_CHILD_SUBREAPER, 1) == 0;
}

pid_t keeper_fork_tied(void)
{
    pid_t parent = getpid(), pid = fork();
    if (pid == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() != parent)
        _exit(EXIT_INTERNAL);
    return pid;
}

static _Noreturn void become_keeper(pid_t run, pid_t command, int reports)
{
    char name[] = KEEPER_NAME, run_text[16], command_text[16];

    (void)setsid();
    (void)dup2(reports, REPORTS);
    closefrom(STDERR_FILENO + 1);

    report(REPORTS, (struct keeper_report){KEEPER_STARTED, command});

    (void)snprintf(run_text, sizeof(run_text), "%d", run);
    (void)snprintf(command_text, sizeof(command_text), "%d", command);
    int self = open("/proc/self/exe", O_PATH | O_CLOEXEC); /* under valgrind, only open gives the right file */
    (void)fexecve(self, (char *[]){name, run_text, command_text, NULL}, environ);

    dprintf(STDERR_FILENO, "enfilade: cannot execute /proc/self/exe as " KEEPER_NAME " (errno %d)\n", errno);
    descendants_kill();
    _exit(EXIT_INTERNAL);
}

/* The command waits until the keeper has left the process group and closed its descriptors. */
static void fork_command(pid_t run, int reports)
{
    int gate[2];
    char nothing;
    size_t len;
    bool is_ready = prctl(PR_SET_CHILD_SUBREAPER, 1) == 0 && pipe2(gate, O_CLOEXEC) == 0;
    pid_t command = is_ready ? keeper_fork_tied() : -1;
    if (command < 0) {
        report(reports, (struct keeper_report){KEEPER_STARTED, -errno});
        _exit(EXIT_INTERNAL);
    }

    if (command > 0)
        become_keeper(run, command, reports);

    (void)close(gate[1]);
    (void)!io_read_full(gate[0], &nothing, 1, &len);
    (void)close(gate[0]);
}

pid_t keeper_fork(int reports)
{
    sigset_t all, before;
    sigfillset(&all);
    (void)sigprocmask(SIG_SETMASK, &all, &before);

    pid_t run = getpid(), keeper = fork();
    if (keeper == 0)
        fork_command(run, reports);
    else
        (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return keeper;
}
