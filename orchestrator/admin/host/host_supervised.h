/* host_supervised: starts and stops programs that a supervisor runs in other containers (docker/enter).
 *
 * The supervisor runs a program for as long as the file /etc/enfilade/services/NAME exists, and holds a lock on that
 * file until the program has ended. After a failure that needs an operator, it waits for the file to be replaced. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_SUPERVISED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_SUPERVISED_H

#include "orchestrator/admin/host/host.h"

/* Returns whether the host has that directory. Only the container image creates it. */
bool host_supervised_is_used(const struct host *h);
/* Neither does anything if the program is already in that state. Only host_supervised_stop waits.
 * Errors: those of file_fault; ERR_DEADLINE if the program does not end. */
MUST_CHECK int host_supervised_start(const struct host *h, const char *program, struct err *err);
MUST_CHECK int host_supervised_stop(const struct host *h, const char *program, struct err *err);

#endif
