/* host_units: starts and stops a host's two systemd services. Without systemd, the operator runs them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NODE_HOST_UNITS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NODE_HOST_UNITS_H

#include "orchestrator/admin/node/host.h"

bool host_units_exist(const struct host *h);
/* Stops and disables the services, and locks the store so that no node can start. ERR_BUSY: a node is running
 * outside systemd. */
MUST_CHECK int host_units_stop(struct host *h, struct err *err);
/* Enables and starts them. A running node is restarted if is_changed, else reloaded. Waits until it
 * serves: ERR_DEADLINE, ERR_CONFIG. */
MUST_CHECK int host_units_start(struct host *h, bool is_changed, struct err *err);

#endif
