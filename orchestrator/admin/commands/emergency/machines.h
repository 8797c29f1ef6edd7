/* machines: checks that the nodes enforce the revocation of a fleet's machine. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_EMERGENCY_MACHINES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_EMERGENCY_MACHINES_H

#include "orchestrator/admin/publish/renew.h"

/* Does this have the form of a machine's name, without being an enrolled workload's? */
bool machines_is_name(const struct shelf *s, const char *name);
/* Call it after the status was sent. It warns that the names could not be checked. ERR_UNAVAILABLE names the nodes that
 * ignore such a revocation in `changes`. */
MUST_CHECK int machines_check_nodes(const struct loader *l, const struct renew_changes *changes, struct err *err);

#endif
