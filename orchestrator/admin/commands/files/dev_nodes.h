/* dev_nodes: the hosts in net/nodes of the current directory, which is a development network's.
 *
 * The roster decides which of them run, because nodes may have joined, been removed or been restored in another
 * directory since the network was created. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_DEV_NODES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_DEV_NODES_H

#include "orchestrator/client/remote/remote.h"

struct dev_nodes { /* a zeroed one is empty */
    struct dev_node *at;
    size_t count;
};

/* Reads their configurations, and connects those that `network init` has made. Call dev_nodes_close also after a
 * failure. */
MUST_CHECK int dev_nodes_open(struct dev_nodes *ret, struct err *err);
void dev_nodes_close(struct dev_nodes *nodes);
/* Starts the missing programs of the nodes that r's roster lists. It stops what an earlier call has started for a node
 * that is no longer listed. ERR_UNAVAILABLE if a program that it has started has exited. */
MUST_CHECK int dev_nodes_start(struct dev_nodes *nodes, const struct remote *r, struct err *err);
/* Returns whether the roster's node with this name is one of them. */
bool dev_nodes_have(const struct dev_nodes *nodes, const struct remote *r, const char *name);

#endif
