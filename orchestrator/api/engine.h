/* engine: the thread of one handle, which gives its requests their turns, one at a time. */
#ifndef ENFILADE_API_ENGINE_H
#define ENFILADE_API_ENGINE_H

#include "orchestrator/api/queue.h"

/* Under the lock: r has been queued. The first starts the thread. ERR_NOMEM; ERR_CANCELLED after engine_close. */
MUST_CHECK int engine_offer(struct queue *q, const struct enf_request *r, struct err *err);
void engine_close(struct queue *q); /* enf_close */

#endif
