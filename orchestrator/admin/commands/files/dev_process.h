/* dev_process: runs a program in the background, and finds it again by the lock that it holds on its pid file.
 *
 * The current directory must be the development network's. The files are run/NAME.pid and run/NAME.log there. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_DEV_PROCESS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_DEV_PROCESS_H

#include "common/base/err.h"
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct dev_process {
    char name[80];
    pid_t child;     /* 0 unless this command started it */
    off_t log_start; /* where this run's part of the log begins */
};

/* Starts the program in a session of its own, in the directory `net`, unless it is running. Errors: ERR_INTERNAL, and
 * those of dev_process_check and file_fault. */
MUST_CHECK int dev_process_start(struct dev_process *p, const char *const argv[], struct err *err);
/* ERR_UNAVAILABLE, with the last line of its log, if a program that this command started has exited. */
MUST_CHECK int dev_process_check(struct dev_process *p, struct err *err);
/* Waits until such a program logs that it is ready. Also ERR_DEADLINE at end_ms of the monotonic clock. */
MUST_CHECK int dev_process_await(struct dev_process *p, uint64_t end_ms, struct err *err);
/* Sends SIGTERM to those that run, and waits until they have exited. It kills those that take too long. Returns how
 * many were running in *ret_count. ERR_UNAVAILABLE if one survives. */
MUST_CHECK int dev_process_stop(struct dev_process *all, size_t count, size_t *ret_count, struct err *err);
void dev_process_pause(void); /* between two looks at a program */

#endif
