/* witness_client: submits the newest confirmed checkpoint of this node's log to its `witnesses`, and stores their
 * cosignatures.
 *
 * Each round contacts all witnesses at once, each on its own thread. Nothing else in the node waits for a witness.
 *
 *   read the checkpoint ─► for each witness: build a proof ─► POST ─► store the cosignatures ─► wait for witness_s
 *                                                  ▲            │
 *                                                  └────────────┘ 409, with the size that the witness knows */
#ifndef ENFILADE_NODE_WITNESS_WITNESS_CLIENT_H
#define ENFILADE_NODE_WITNESS_WITNESS_CLIENT_H

#include "node/base/node.h"

struct witness_client;
MUST_CHECK int witness_client_start(const struct node *n, uv_loop_t *loop, struct witness_client **ret,
                                    struct err *err);
void witness_client_tick(struct witness_client *s); /* about once a second, while the log is open */
/* Call this before the store's thread stops. The loop frees s. s may be NULL. */
void witness_client_stop(struct witness_client *s);

#endif
