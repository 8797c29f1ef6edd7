/* witness_server: the node as a witness, at `witness_listen`: requests come on the loop, and are judged on a thread of
 * their own.
 */
#ifndef ENFILADE_NODE_WITNESS_WITNESS_SERVER_H
#define ENFILADE_NODE_WITNESS_WITNESS_SERVER_H

#include "node/base/node.h"

#define WITNESS_SERVER_QUEUE_MAX 32u /* requests that wait; the next one gets 503 */

struct witness_server;
/* *ret is set whenever there is something to stop, also with an error. ERR_CONFIG, ERR_IO, ERR_NOMEM. */
MUST_CHECK int witness_server_start(const struct node *n, uv_loop_t *loop, struct witness_server **ret,
                                    struct err *err);
void witness_server_stop(struct witness_server *d); /* the loop frees it; NULL is fine */

#endif
