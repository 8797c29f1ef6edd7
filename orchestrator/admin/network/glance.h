/* glance: `network status --watch`: a line for each node, drawn anew every two seconds. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_GLANCE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_GLANCE_H

#include "orchestrator/base/config.h"

/* Nodes of other hosts are shown as one of this host sees them. Returns an exit code, only when the output
 * cannot be written. */
int glance_watch(const struct client_config *c);

#endif
