/* repair_request: answers a RepairAsk, which is one action of the repair of a batch of slots. */
#ifndef ENFILADE_NODE_REPAIR_REPAIR_REQUEST_H
#define ENFILADE_NODE_REPAIR_REPAIR_REQUEST_H

#include "node/base/caller.h"
#include "node/release/visits.h"

#define REPAIR_WORK_MS 4000u /* after this, the remaining slots of a request are answered with ERR_BUSY */
#define REPAIR_YIELD 9u      /* while walks use the token, a repair pauses this many times as long as it has worked */

/* Has the contract of caller_handler. A refusal of single slots, or of all, is in the answer with its reason. */
MUST_CHECK int repair_request_start(struct visits *visits, uv_loop_t *loop, const struct caller *who,
                                    const struct msg_repair_ask *ask, caller_reply reply, void *arg);

#endif
