/* machines: recognises the names of a fleet's machines, which no document lists. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_EMERGENCY_MACHINES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_EMERGENCY_MACHINES_H

#include "orchestrator/admin/publish/renew.h"

/* Does this have the form of a machine's name, without being an enrolled workload's? */
bool machines_is_name(const struct shelf *s, const char *name);
/* Warns if `changes` revokes such a name, because nothing can check it. */
void machines_warn(const struct shelf *s, const struct renew_changes *changes);

#endif
