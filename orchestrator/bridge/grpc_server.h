/* grpc_server: serves a grpc_service on a unix socket, on a libuv loop. */
#ifndef ENFILADE_BRIDGE_GRPC_SERVER_H
#define ENFILADE_BRIDGE_GRPC_SERVER_H

#include "orchestrator/bridge/callers.h"
#include "orchestrator/bridge/grpc_session.h"

#define GRPC_CONNECTIONS_MAX 32u /* further ones are closed */

typedef struct uv_loop_s uv_loop_t;
struct grpc_server;

/* The socket gets mode 0666, and connections of users that `callers` does not name are closed at once. `callers` is
 * borrowed. ERR_CONFIG, ERR_NOMEM. */
MUST_CHECK int grpc_server_start(uv_loop_t *loop, const char *path, struct callers *callers,
                                 const struct grpc_service *service, struct grpc_server **ret, struct err *err);
/* Passes every waiting call to the service again. */
void grpc_server_retry(struct grpc_server *s);
/* Closes all connections and removes the socket. The loop frees s. */
void grpc_server_stop(struct grpc_server *s);

#endif
