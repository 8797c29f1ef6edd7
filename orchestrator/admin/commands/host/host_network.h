/* host_network: what a connected host fetches from the other nodes and posts to them.
 *
 * It needs no login, so it gets only the roots and the roster. The node fetches everything else once it runs. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_HOST_NETWORK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_HOST_NETWORK_H

#include "orchestrator/admin/host/host.h"

#define HOST_NETWORK_SEND_LINES "send the lines below to those who sign, who give them to `enfilade add`"

/* Is the host connected, and does the command have no --documents? */
bool host_network_is_used(const struct host *h);
/* Returns ERR_USAGE unless the host is connected, which it must be in order to post an entry. */
MUST_CHECK int host_network_require(const struct host *h, struct err *err);

/* Adds the network's roots and roster to HOST_FETCHED, and loads them. It asks the nodes of the command's invitation,
 * or else those in the documents that the host has. A majority must answer. A host without a pinned root gets one.
 * Errors: those of remote_open and remote_sync; ERR_USAGE if the invitation is for another network. */
MUST_CHECK int host_network_fetch(struct host *h, struct err *err);
/* The same on a host that uses the network. Any other host reads its own documents. */
MUST_CHECK int host_network_read(struct host *h, struct err *err);
/* Imports those documents. If they replace a founding root, it deletes the founding key and pins the next root. */
MUST_CHECK int host_network_take(struct host *h, struct err *err);
/* For a host that has its node.yaml: fetches and takes whatever the nodes that answer have. If the network is not used,
 * this is host_import_documents. */
MUST_CHECK int host_network_import(struct host *h, struct err *err);
/* Sleeps for a moment and asks the nodes. Returns true if host_network_import has something new to import, and once an
 * hour. It touches no file. */
bool host_network_poll(struct host *h);

/* Returns ERR_UNAVAILABLE unless a majority of the nodes answers without this one. That majority is needed to admit the
 * node's next entry while the node is stopped. */
MUST_CHECK int host_network_check_majority_without(const struct host *h, struct err *err);
MUST_CHECK int host_network_post_entry(struct host *h, struct err *err);
/* Prints the result with h->me's fingerprint, the status key if there is one, and the lines for `enfilade add`. */
MUST_CHECK int host_network_print_lines(const struct host *h, struct node_command_result result, const char *next,
                                        struct err *err);

#endif
