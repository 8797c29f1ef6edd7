/* records_query: what only this node has about its own entries, for its operator's exports and reports: cosigned
 * checkpoints, salts, explanations of denials. */
#ifndef ENFILADE_NODE_OPERATOR_RECORDS_QUERY_H
#define ENFILADE_NODE_OPERATOR_RECORDS_QUERY_H

#include "node/base/node.h"

/* question: HEADS_GET, SALTS_GET or DENIALS_GET. One bounded read on the store's thread; done on the loop, with the
 * answer or an error, unless this returns one: ERR_NOT_FOUND (role config), ERR_BUSY, ERR_NOMEM. */
MUST_CHECK int records_query_start(const struct node *n, const struct message *question,
                                   void (*done)(void *arg, const struct message *answer, const struct err *err),
                                   void *arg);

#endif
