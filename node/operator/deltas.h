/* deltas: decodes the delta in a request, and encodes the items of an answer (common/documents/delta.h). */
#ifndef ENFILADE_NODE_OPERATOR_DELTAS_H
#define ENFILADE_NODE_OPERATOR_DELTAS_H

#include "node/base/caller.h"

struct deltas_call {
    struct message request; /* for the handler; it has no delta, and borrows from the original */
    struct msg_note *notes;
    struct buf decoded;
    const struct node *node;
    caller_reply reply;
    void *arg;
};

/* Returns whether the request has a delta or asks for deltas, and the caller may read the root and the status. */
bool deltas_are_used(const struct caller *who, const struct message *m);
/* The handler must then get (*ret)->request, deltas_reply and *ret. ERR_STALE, ERR_NOMEM. */
MUST_CHECK int deltas_begin(const struct node *n, const struct message *m, caller_reply reply, void *arg,
                            struct deltas_call **ret);
/* Passes the answer on, and frees the call. */
void deltas_reply(void *call, const struct message *answer, const struct err *err);
void deltas_free(struct deltas_call *call);

#endif
