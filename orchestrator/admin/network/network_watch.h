/* network_watch: `network status --watch`: a line for each node, drawn anew every two seconds. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_NETWORK_WATCH_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_NETWORK_WATCH_H

#include "orchestrator/base/config.h"

/* Nodes of other hosts are shown as one of this host sees them. Returns an exit code, only when the output
 * cannot be written. */
int network_watch(const struct client_config *c);

#endif
