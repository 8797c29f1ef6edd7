/* entry_hand_out: the last step of the commands that change a node's entry and leave the node running. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_ENTRY_HAND_OUT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_ENTRY_HAND_OUT_H

#include "orchestrator/admin/host/host.h"

/* If the roster lists h->me, this prints `result` and `next`. Otherwise it posts the entry to the nodes. */
MUST_CHECK int entry_hand_out(struct host *h, struct node_command_result result, const char *next, struct err *err);

#endif
