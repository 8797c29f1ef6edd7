/* older_roots: fetches the roots that came before the one in an invitation.
 *
 * A node needs them for workloads that pin one of them. No hash leads from a root to its predecessor, so a root is
 * taken only if a majority of the nodes sends it and the signatures lead from it to the invitation's root. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_OLDER_ROOTS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_OLDER_ROOTS_H

#include "orchestrator/client/join/join_link.h"

/* Returns a new shelf with those roots and the link's first root, or NULL if there are none. Founding roots are left
 * out. */
struct shelf *older_roots_fetch(const struct join_link *l);

#endif
