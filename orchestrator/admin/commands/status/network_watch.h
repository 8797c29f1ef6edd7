/* network_watch: `network status --watch` shows one line for each node, refreshed every two seconds. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_NETWORK_WATCH_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_NETWORK_WATCH_H

#include "orchestrator/base/config.h"

#define WATCH_PAUSE_S 2
#define CLEAR_SCREEN "\033[H\033[J"

/* Nodes on other hosts are shown as a local node sees them. Returns an exit code only if the output cannot be
 * written. */
int network_watch(const struct client_config *c);

#endif
