/* engine: the threads of one handle, each of which executes one request at a time. */
#ifndef ENFILADE_API_ENGINE_H
#define ENFILADE_API_ENGINE_H

#include "orchestrator/api/queue.h"

/* Tells the engines that r has been queued, and starts another one if all are busy. Call it under the lock. Errors:
 * ERR_NOMEM, and ERR_CANCELLED after engine_close. */
MUST_CHECK int engine_offer(struct queue *q, const struct enf_request *r, struct err *err);
void engine_close(struct queue *q); /* implements enf_close */

#endif
