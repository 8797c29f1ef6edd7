/* job: the command of `run` together with every process that it starts: passes signals on, and stops them all.
 *
 *   waiting ──job_fork──► running ──the command ends──► draining ──no process is left──► ended
 *      ▲                     │                             └──after job_restart──► waiting
 *      └─ a signal: ended    └──it exits by itself, and nothing is watched──► ended
 *
 * The command gets a signal first and alone, because a server usually stops its own workers in the right order. When it
 * has ended, or has not reacted to SIGTERM for half of the timeout, the other processes get SIGTERM. SIGKILL follows
 * when the timeout has passed since job_restart or since the command's end, or on a second Ctrl-C after that end.
 *
 * A command that exits by itself may have started a daemon on purpose. That is left running, as it would be without
 * `run`. If secrets are watched, `run` stays with the daemon instead, provided that the exit code was 0. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_JOB_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_JOB_H

#include "common/base/bytes.h"
#include <poll.h>
#include <signal.h>

#define EXIT_SIGNAL 128 /* plus the signal's number, as in a shell */
#define JOB_FDS 2
#define JOB_STOP_MS 90000 /* the default of systemd */

enum job_state { JOB_WAITING, JOB_RUNNING, JOB_DRAINING, JOB_ENDED };

struct job {
    /* The caller sets these before job_open, and zeroes the rest. */
    uint64_t stop_ms;
    bool is_watched, is_quiet;

    enum job_state state;
    int exit_code; /* once it has ended */

    bool is_open, has_keeper;
    sigset_t inherited_mask, signal_set;
    int signals, reports;
    pid_t keeper, command; /* 0 if there is none */
    int status;            /* of the command, once it has ended */
    bool is_empty;         /* no process is left */
    bool is_restarting, is_killing, is_asked_to_stop, is_interrupted;
    uint64_t terminate_at_ms, kill_at_ms; /* 0 if not planned */
    uint64_t stepped_ms;
};

/* Returns the number of a signal that is passed on, by its name without "SIG", or 0. */
int job_signal_number(const char *name);
/* Takes over this process's signals. Call it in the main thread. Errors: ERR_IO. */
MUST_CHECK int job_open(struct job *j, struct err *err);
/* Starts the command's process, while the job is waiting. Like fork, it returns twice. In the new process,
 * *ret_is_child is true, and the caller restores `inherited_mask` before it executes the command. Errors: ERR_IO. */
MUST_CHECK int job_fork(struct job *j, bool *ret_is_child, struct err *err);
/* Says what to poll for, and returns the timeout. Call job_step after every poll. */
int job_prepare(const struct job *j, struct pollfd ret_fds[JOB_FDS]);
void job_step(struct job *j);
/* For long work between two polls, so that signals do not wait for it: calls job_step ten times a second. Returns false
 * once the job has ended. */
bool job_continues(struct job *j);
/* Is the job running, so that it can be notified, or restarted if `by_restart`? */
bool job_takes_changes(const struct job *j, bool by_restart);
void job_notify(struct job *j, int number);
void job_restart(struct job *j);
/* Kills the job unless it has ended. If Ctrl-C has killed the command, it kills this process too, because a shell
 * abandons its script only then. So call it last. */
void job_close(struct job *j);

#endif
