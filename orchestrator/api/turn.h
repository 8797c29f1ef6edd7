/* turn: one try of a request, on the engine's thread. */
#ifndef ENFILADE_API_TURN_H
#define ENFILADE_API_TURN_H

#include "orchestrator/api/request.h"

#define TURN_LOOK_MS 1000 /* between a watch's looks at the files */
#define TURN_ASK_MS 60000 /* and between its questions to the servers */

/* It may take ms. Returns when the request wants another (request_now_ms), or REQUEST_NEVER. */
uint64_t turn_run(struct enf_request *r, uint64_t ms, struct outcome *ret);

#endif
