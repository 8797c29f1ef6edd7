/* schedule: decides which engine executes which request, and when another engine is needed. Call it under the lock.
 *
 * A walk goes to the first engine that is idle, so a program that makes one request at a time uses one engine and its
 * open connections. At most walks_max walks run at once, fewer with slow attesters, and at most half of them for one
 * secret. A walk that waits for approvers counts towards neither limit. Walks that write to the same descriptor run one
 * after the other. Watches share one engine, and give way to walks. */
#ifndef ENFILADE_API_SCHEDULE_H
#define ENFILADE_API_SCHEDULE_H

#include "orchestrator/api/queue.h"

/* Returns the request that this engine should execute now, or else NULL and the time at which to ask again. */
struct enf_request *schedule_choose(const struct engine *g, uint64_t now, uint64_t *ret_due_ms);
/* Returns the engine that the next walk goes to, which may be executing a watch, or NULL. */
struct engine *schedule_free_engine(struct queue *q, uint64_t now);
bool schedule_needs_engine(struct queue *q, uint64_t now);

#endif
