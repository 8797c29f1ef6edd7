/* host_units: starts and stops a host's services.
 *
 * Without systemd, a connected host runs them in the background (host_background.h). On any other host, the operator
 * runs them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_HOST_UNITS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_HOST_UNITS_H

#include "orchestrator/admin/host/host.h"

bool host_units_exist(const struct host *h);
/* Stops and disables the node and tokend, and locks the store so that no node can start. ERR_BUSY: a node is running
 * outside systemd. */
MUST_CHECK int host_units_stop(struct host *h, struct err *err);
/* Enables and starts the node and tokend, and also the signer if a connected host has a status key. A running node is
 * restarted if is_changed is set, and otherwise reloaded. Waits until the node serves. Errors: ERR_DEADLINE,
 * ERR_CONFIG. */
MUST_CHECK int host_units_start(struct host *h, bool is_changed, struct err *err);
/* Enables and starts the node and tokend unless they are running, and returns at once. */
MUST_CHECK int host_units_start_without_waiting(const struct host *h, struct err *err);
/* Starts only the signer, if a connected host has a status key. It works without the host's node. */
MUST_CHECK int host_units_start_signer(const struct host *h, struct err *err);
MUST_CHECK int host_units_stop_signer(const struct host *h, struct err *err);
/* Starts `enfilade node wait` unless it is running, also after the next boot. */
MUST_CHECK int host_units_start_waiting(const struct host *h, struct err *err);
void host_units_end_waiting(const struct host *h);
/* Stops and disables all services. */
MUST_CHECK int host_units_stop_all(struct host *h, struct err *err);
/* The same, and also the timers. */
MUST_CHECK int host_units_retire(struct host *h, struct err *err);

#endif
