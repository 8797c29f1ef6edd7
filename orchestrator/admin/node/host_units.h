/* host_units: the two services of a host. Without systemd the operator runs them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NODE_HOST_UNITS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NODE_HOST_UNITS_H

#include "orchestrator/admin/node/host.h"

bool host_units_exist(const struct host *h);
/* Stops and disables them, and takes the lock of the store so that no node starts meanwhile.
 * ERR_BUSY: one runs that is not systemd's. */
MUST_CHECK int host_units_stop(struct host *h, struct err *err);
/* Enables and starts them. A running node is restarted if is_changed, else reloaded. Waits until it
 * serves: ERR_DEADLINE, ERR_CONFIG. */
MUST_CHECK int host_units_start(struct host *h, bool is_changed, struct err *err);

#endif
