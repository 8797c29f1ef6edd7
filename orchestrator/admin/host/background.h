/* background: finds and stops the programs that user_start has started, by the locks on their pid files. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_HOST_BACKGROUND_H
#define ENFILADE_ORCHESTRATOR_ADMIN_HOST_BACKGROUND_H

#include "common/base/err.h"
#include <stddef.h>

bool background_is_running(const char *pid_file);
/* Sends the signal to those that run, and returns whether all have exited within wait_ms. */
bool background_stop(const char *const *pid_files, size_t count, int signal_number, unsigned wait_ms);
/* Says that the program has exited, quotes the last line of its log, and returns `code`. */
int background_explain_exit(const char *name, const char *log, int code, struct err *err);

#endif
