/* records_query: returns what this node stores beside the logs, for exports and reports.
 *
 * These are its own cosigned checkpoints and explanations of denials, and the salts and names of any log. */
#ifndef ENFILADE_NODE_OPERATOR_RECORDS_QUERY_H
#define ENFILADE_NODE_OPERATOR_RECORDS_QUERY_H

#include "node/base/node.h"

/* `question` is a HeadsGet, SaltsGet, DenialsGet or ExplainGet. Starts one bounded read on the store's thread, and
 * calls done on the loop with the answer or an error. After ERR_NOT_FOUND (on a configuration server), ERR_FORMAT,
 * ERR_BUSY or ERR_NOMEM, done is not called. Unless `owner` is NULL, the answer is limited to that key's secrets. */
MUST_CHECK int records_query_start(const struct node *n, const struct message *question, const uint8_t *owner,
                                   void (*done)(void *arg, const struct message *answer, const struct err *err),
                                   void *arg);

#endif
