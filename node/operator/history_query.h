/* history_query: tells an auditor which logs this node's store holds, and returns its past rosters. */
#ifndef ENFILADE_NODE_OPERATOR_HISTORY_QUERY_H
#define ENFILADE_NODE_OPERATOR_HISTORY_QUERY_H

#include "node/base/node.h"

/* Starts one bounded read on the store's thread, and calls done on the loop with a History message or an error.
 * After ERR_BUSY or ERR_NOMEM, done is not called. */
MUST_CHECK int history_query_start(const struct node *n, const struct msg_history_get *question,
                                   void (*done)(void *arg, const struct message *answer, const struct err *err),
                                   void *arg);

#endif
