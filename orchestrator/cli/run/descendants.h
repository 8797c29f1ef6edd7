/* descendants: sends a signal to the processes below a given one, whatever their process group or session. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_DESCENDANTS_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_DESCENDANTS_H

#include <stddef.h>
#include <sys/types.h>

#define DESCENDANTS_ALL 4096 /* generations */

/* False if /proc is not mounted, or belongs to another PID namespace. The other functions must not be used then. */
bool descendants_can_be_found(void);
/* Signals up to this many generations below `root`, except the process `spared`, which may be 0. Returns how many
 * running processes got the signal. */
size_t descendants_signal(pid_t root, unsigned generations, pid_t spared, int number);
/* Sends SIGKILL until no descendant of this process is left that it may kill. This process must be a subreaper. */
void descendants_kill(void);

#endif
