/* keeper: the process between `run` and its command, which stays the ancestor of everything that the command starts.
 *
 *   run ◄──reports── keeper ──► command ──► its children
 *                       └─────► orphans, which the kernel gives to the nearest subreaper
 *
 * The keeper ends when it has no child left. If `run` ends first, the keeper kills all its descendants. It has its own
 * session and name and blocks all signals, so that what kills `run` does not kill it too. The command stays in the
 * process group of `run`. When the command is suspended or continued, the keeper does the same to `run`, so that a
 * shell sees it. SIGCONT to the keeper continues the command. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_KEEPER_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_KEEPER_H

#include <sys/types.h>

#define KEEPER_NAME "enf-keeper" /* its argv[0], which makes the program `enfilade` call keeper_main */

struct keeper_report {
    enum {
        KEEPER_STARTED, /* the value is the command's pid, or a negative errno */
        KEEPER_ENDED,   /* the value is the command's status, as waitpid gives it */
        KEEPER_EMPTY,   /* no process is left; this is the last report */
    } kind;
    int value;
};

/* Makes the caller a subreaper, so that it inherits the processes if the keeper is killed. Returns false if this system
 * cannot have a keeper. */
bool keeper_prepare(void);
/* Like fork, but the new process is the child of a new keeper. The caller gets the keeper's pid, or -1 with errno set.
 * The keeper writes its reports to the pipe, and takes the closing of the reading end for the caller's end. The new
 * process gets 0, with all signals blocked. */
pid_t keeper_fork(int reports);
/* Like fork, but the new process is killed when its parent ends. */
pid_t keeper_fork_tied(void);
int keeper_main(int argc, char **argv);

#endif
