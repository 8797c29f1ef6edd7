/* fork_guard: who runs, asked before a node's log passes to another copy of the node. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NODE_FORK_GUARD_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NODE_FORK_GUARD_H

#include "orchestrator/admin/node/node_command.h"

/* The node that the roster lists must be down, and every mirror of its log up: one that is away may
 * hold entries that the others lack, and the new copy would sign others in their place. Nodes of
 * --down are not asked. ERR_BUSY, ERR_UNAVAILABLE. */
MUST_CHECK int fork_guard_check_down(const struct node_command *o, const struct roster_node *n, struct err *err);
MUST_CHECK int fork_guard_check_mirrors(const struct node_command *o, const struct document *roster, const char *author,
                                        struct err *err);

#endif
