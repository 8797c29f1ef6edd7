/* control: the unix socket on which root, or the user that the node runs as, can send requests (requests.h). */
#ifndef ENFILADE_NODE_CONTROL_H
#define ENFILADE_NODE_CONTROL_H

#include "node/operator/requests.h"

struct control;
/* Listens on <state>/control, mode 0600, and also starts to serve logins on the workloads' port (clients.h).
 * ERR_CONFIG when the path is in use or too long. */
MUST_CHECK int control_start(uv_loop_t *loop, const struct request_context *context, struct control **ret,
                             struct err *err);
/* Retries a connection that could not be allocated. Call it regularly, because the socket accepts nothing until
 * then. */
void control_accept_again(struct control *c);
size_t control_count_absent_signers(const struct control *c); /* see clients.h; 0 for NULL */
void control_stop(struct control *c, void (*stopped)(void *arg), void *arg);

#endif
