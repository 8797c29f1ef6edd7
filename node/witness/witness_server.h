/* witness_server: lets the node act as a witness, at the address `witness_listen`.
 *
 * Requests arrive on the loop and are verified on a dedicated thread. */
#ifndef ENFILADE_NODE_WITNESS_WITNESS_SERVER_H
#define ENFILADE_NODE_WITNESS_WITNESS_SERVER_H

#include "node/base/node.h"

#define WITNESS_SERVER_QUEUE_MAX 32u /* waiting requests; further ones get 503 */

struct witness_server;
/* *ret may be set even after an error, and must then be stopped. ERR_CONFIG, ERR_IO, ERR_NOMEM. */
MUST_CHECK int witness_server_start(const struct node *n, uv_loop_t *loop, struct witness_server **ret,
                                    struct err *err);
void witness_server_stop(struct witness_server *d); /* the loop frees d; d may be NULL */

#endif
