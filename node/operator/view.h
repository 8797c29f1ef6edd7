/* view: lists the versions of the network's documents that this node holds ("Views" in proto/PROTOCOL.md). */
#ifndef ENFILADE_NODE_OPERATOR_VIEW_H
#define ENFILADE_NODE_OPERATOR_VIEW_H

#include "node/base/caller.h"
#include "node/base/node.h"

/* Calls `reply` before it returns, unless it returns ERR_NOMEM. */
MUST_CHECK int view_answer(struct node *n, const struct caller *who, const struct msg_view_get *request,
                           caller_reply reply, void *arg);

#endif
