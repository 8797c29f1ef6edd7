/* remote_collateral: sends one item of collateral that a person has signed to all nodes. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_COLLATERAL_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_COLLATERAL_H

#include "orchestrator/client/remote/remote.h"

/* Returns 0 only if every node has stored it, and otherwise the reason of the nodes that have not. `what` names the
 * item in that message. */
MUST_CHECK int remote_collateral_publish(struct remote *r, struct msg_piece *item, const char *what, size_t *ret_stored,
                                         struct err *err);

#endif
