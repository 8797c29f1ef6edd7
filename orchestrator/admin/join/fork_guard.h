/* fork_guard: checks which nodes are running before a new copy of a node takes over its log. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_FORK_GUARD_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_FORK_GUARD_H

#include "orchestrator/admin/join/node_command.h"
#include "orchestrator/client/remote/remote.h"

/* Returns ERR_BUSY unless the node that the roster lists is down, because two running copies would fork its log.
 * Neither this function nor the next contacts a node that --down names. */
MUST_CHECK int fork_guard_check_down(const struct node_command *o, const struct roster_node *n, struct err *err);

/* Returns ERR_UNAVAILABLE unless every mirror of the author's log is up. An absent mirror may hold entries that the
 * others lack, and the new copy would sign different entries at those positions. */
MUST_CHECK int fork_guard_check_mirrors(const struct node_command *o, const struct document *roster, const char *author,
                                        struct err *err);

/* Returns ERR_BUSY if `entry` gives the HSM node `listed` another identity while the copy with the old identity is up.
 * That copy counts as up if `remote` has reached it. `remote` and `listed` may be NULL. */
MUST_CHECK int fork_guard_check_replaced(const struct remote *remote, const struct roster_node *listed,
                                         const struct roster_node *entry, struct err *err);

#endif
