/* witness_client: shows the own log's newest confirmed checkpoint to the node's `witnesses`, and keeps their
 * cosignatures.
 *
 * A round asks all at once, each on a thread of its own; nothing else in the node ever waits for one.
 *
 *   [store: newest note] → for each witness: [store: proof] → [its thread: POST] → [store: keep] → rest for witness_s
 *                                                  ↑──── 409: its size ────┘ */
#ifndef ENFILADE_NODE_WITNESS_WITNESS_CLIENT_H
#define ENFILADE_NODE_WITNESS_WITNESS_CLIENT_H

#include "node/base/node.h"

struct witness_client;
MUST_CHECK int witness_client_start(const struct node *n, uv_loop_t *loop, struct witness_client **ret,
                                    struct err *err);
void witness_client_tick(struct witness_client *s); /* about once a second, while the log is open */
/* Before the store's thread is stopped. The loop frees s; NULL is fine. */
void witness_client_stop(struct witness_client *s);

#endif
