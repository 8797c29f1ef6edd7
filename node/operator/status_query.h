/* status_query: answers StatusGet with the node's documents, its counters, and any reason why it refuses workloads. */
#ifndef ENFILADE_NODE_OPERATOR_STATUS_QUERY_H
#define ENFILADE_NODE_OPERATOR_STATUS_QUERY_H

#include "node/base/caller.h"
#include "node/release/sweep.h"
#include "node/release/visits.h"

/* Has the contract of caller_handler. ERR_BUSY, ERR_NOMEM. */
MUST_CHECK int status_query_start(const struct visits *visits, const struct sweep *sweep,
                                  const struct msg_status_get *request, caller_reply reply, void *arg);

#endif
