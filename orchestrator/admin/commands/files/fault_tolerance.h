/* fault_tolerance: reports how many node failures a policy tolerates. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_FAULT_TOLERANCE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_FAULT_TOLERANCE_H

#include "common/documents/shelf.h"

/* Prints one line on stderr. If s is NULL or has no roster, it prints how many nodes are needed to tolerate one
 * failure. */
void fault_tolerance_print(const struct document *policy, const struct shelf *s);

#endif
