/* fork_guard: checks which nodes are running before a new copy of a node takes over its log. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_FORK_GUARD_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_FORK_GUARD_H

#include "orchestrator/admin/join/node_command.h"
#include "orchestrator/admin/remote/remote.h"

/* The node that the roster lists must be down (else ERR_BUSY), and every mirror of its log must be up (else
 * ERR_UNAVAILABLE). An absent mirror may hold entries that the others lack, and the new copy would sign different
 * entries at those positions. Nodes named with --down are not contacted. */
MUST_CHECK int fork_guard_check_down(const struct node_command *o, const struct roster_node *n, struct err *err);
MUST_CHECK int fork_guard_check_mirrors(const struct node_command *o, const struct document *roster, const char *author,
                                        struct err *err);
/* If `entry` gives an HSM node of the roster another identity, the copy with the old one must be down (else ERR_BUSY).
 * It is up if `remote` has reached it. With `o`, it is also up if fork_guard_check_down says so. `plan` passes no `o`,
 * because it has no --down for an address at which a proxy answers. `listed` and `remote` may be NULL too. */
MUST_CHECK int fork_guard_check_replaced(const struct node_command *o, const struct remote *remote,
                                         const struct roster_node *listed, const struct roster_node *entry,
                                         struct err *err);

#endif
