/* execute: makes one attempt at a request, on the engine's thread. */
#ifndef ENFILADE_ORCHESTRATOR_API_EXECUTE_H
#define ENFILADE_ORCHESTRATOR_API_EXECUTE_H

#include "orchestrator/api/request.h"

#define EXECUTE_STAT_PERIOD_MS 1000   /* how often a watch checks the files */
#define EXECUTE_FETCH_PERIOD_MS 60000 /* how often a watch asks the servers */

/* Runs for at most `ms`. Returns the time (of request_now_ms) at which the request should run again, or
 * REQUEST_NEVER if it is finished. */
uint64_t execute_request(struct enf_request *r, uint64_t ms, struct outcome *ret);

#endif
