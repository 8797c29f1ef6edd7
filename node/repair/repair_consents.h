/* repair_consents: answers the action CONSENTS with the consents that tokend holds. */
#ifndef ENFILADE_NODE_REPAIR_REPAIR_CONSENTS_H
#define ENFILADE_NODE_REPAIR_REPAIR_CONSENTS_H

#include "node/base/caller.h"

/* After an error, reply is not called. Errors: ERR_STAGE (this node has no token), ERR_NOMEM, and the token's. */
MUST_CHECK int repair_consents_start(const struct node *n, caller_reply reply, void *arg);

#endif
