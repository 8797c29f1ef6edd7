/* host_names: finds a mistyped host name before a roster with it is in force. The lookups block. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_HOST_NAMES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_HOST_NAMES_H

#include "common/documents/document.h"

#define HOST_NAMES_JOIN_AGAIN "run `enfilade node join` again with the right one"

/* Warns of each host name in the entry that this machine cannot look up, except for those that `listed` has already.
 * `listed` may be NULL. `remedy` follows "If it is mistyped, ". Returns false if no address for workloads is left. */
bool host_names_check(const struct roster_node *entry, const struct roster_node *listed, const char *remedy);

#endif
