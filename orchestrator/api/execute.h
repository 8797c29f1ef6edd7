/* execute: one try of a request, on the engine's thread. */
#ifndef ENFILADE_ORCHESTRATOR_API_EXECUTE_H
#define ENFILADE_ORCHESTRATOR_API_EXECUTE_H

#include "orchestrator/api/request.h"

#define EXECUTE_STAT_PERIOD_MS 1000   /* between a watch's looks at the files */
#define EXECUTE_FETCH_PERIOD_MS 60000 /* and between its questions to the servers */

/* It may take ms. Returns when the request wants another (request_now_ms), or REQUEST_NEVER. */
uint64_t execute_request(struct enf_request *r, uint64_t ms, struct outcome *ret);

#endif
