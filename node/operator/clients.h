/* clients: the connections that send requests from the table (requests.h), and their limits.
 *
 * They come from the control socket, or from a session on the workloads' port that has handed them over. */
#ifndef ENFILADE_NODE_OPERATOR_CLIENTS_H
#define ENFILADE_NODE_OPERATOR_CLIENTS_H

#include "node/operator/requests.h"

struct clients;
/* Makes itself the successor of context->host. The context is copied. ERR_NOMEM. */
MUST_CHECK int clients_start(const struct request_context *context, struct clients **ret);
/* Takes over a pending connection of the control socket. Its errors are those of conn_accept. */
MUST_CHECK int clients_accept_local(struct clients *all, uv_stream_t *listener);
/* Counts the status keys that are named NETWORK/NODE after a node of the roster, and whose signer is not connected. */
size_t clients_count_absent_signers(const struct clients *all);
/* Closes all connections, waits for their requests, frees `all`, and calls stopped, possibly before it returns. */
void clients_stop(struct clients *all, void (*stopped)(void *arg), void *arg);

#endif
