/* history_query: what this node's store has of the network's past, for an auditor: whose logs it holds, and old
 * rosters. */
#ifndef ENFILADE_NODE_OPERATOR_HISTORY_QUERY_H
#define ENFILADE_NODE_OPERATOR_HISTORY_QUERY_H

#include "node/base/node.h"

/* One bounded read on the store's thread. done runs on the loop, with a History or an error, unless this returns one:
 * ERR_BUSY, ERR_NOMEM. */
MUST_CHECK int history_query_start(const struct node *n, const struct msg_history_get *question,
                                   void (*done)(void *arg, const struct message *answer, const struct err *err),
                                   void *arg);

#endif
