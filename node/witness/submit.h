/* submit: shows the own log's newest confirmed checkpoint to the node's `witnesses`, and keeps their cosignatures.
 *
 * A round asks all at once, each on a thread of its own; nothing else in the node ever waits for one.
 *
 *   [store: newest note] → for each witness: [store: proof] → [its thread: POST] → [store: keep] → rest for witness_s
 *                                                  ↑──── 409: its size ────┘ */
#ifndef ENFILADE_NODE_WITNESS_SUBMIT_H
#define ENFILADE_NODE_WITNESS_SUBMIT_H

#include "node/base/node.h"

struct submit;
MUST_CHECK int submit_start(const struct node *n, uv_loop_t *loop, struct submit **ret, struct err *err);
void submit_tick(struct submit *s); /* about once a second, while the log is open */
/* Before the store's thread is stopped. The loop frees s; NULL is fine. */
void submit_stop(struct submit *s);

#endif
