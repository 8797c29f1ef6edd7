/* host_background: runs a host's programs in the background where there is no systemd.
 *
 * Each program has a file NAME.pid and a file NAME.log. They are in /run and /var/log, in the directory of --dir, or
 * in the directory `run` of a development network. Nothing restarts a program that has ended. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_BACKGROUND_H
#define ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_BACKGROUND_H

#include "orchestrator/admin/host/host.h"

enum host_program { HOST_TOKEND, HOST_NODE, HOST_SIGNER, HOST_WAITER };

bool host_background_is_running(const struct host *h, enum host_program program);
/* Neither does anything if the program is already in that state. ERR_IO; ERR_DEADLINE if it does not end. */
MUST_CHECK int host_background_start(const struct host *h, enum host_program program, struct err *err);
MUST_CHECK int host_background_stop(const struct host *h, enum host_program program, struct err *err);
/* Returns ERR_CONFIG if the program has ended. */
MUST_CHECK int host_background_check(const struct host *h, enum host_program program, struct err *err);
/* Waits until the node serves. ERR_CONFIG: it or its tokend has ended. ERR_DEADLINE. */
MUST_CHECK int host_background_await_node(const struct host *h, unsigned timeout_s, struct err *err);

#endif
