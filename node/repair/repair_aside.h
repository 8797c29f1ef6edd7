/* repair_aside: finds and stores the envelope of a repair if it is set aside, because its signer has left the team.
 *
 * Nodes do not copy such an envelope from each other, so the coordinator carries it, with its records. A leaver can
 * sign more at any time. So a member agrees only for one that it stores, and only the successor of enough such members
 * stores one that it lacked. */
#ifndef ENFILADE_NODE_REPAIR_REPAIR_ASIDE_H
#define ENFILADE_NODE_REPAIR_REPAIR_ASIDE_H

#include "node/base/caller.h"
#include "node/base/node.h"

/* *ret is a new reference to the effective envelope, with the records of both copies. The shelf must be fresh.
 * Errors: ERR_DOCUMENTS (it is not set aside here), and those of document_open and repair_merge. */
MUST_CHECK int repair_aside_find(const struct node *n, const struct msg_repair_ask *ask,
                                 const struct msg_repair_slot *slot, struct document **ret, struct err *err);
/* Runs the action KEEP. After 0, `reply` is called once. ERR_FORMAT, ERR_BUSY, ERR_NOMEM. */
MUST_CHECK int repair_aside_keep(struct node *n, const struct msg_repair_ask *ask, caller_reply reply, void *arg);

#endif
