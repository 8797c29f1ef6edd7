/* fault_tolerance: tells whoever makes a policy how many lost nodes it bears. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_FAULT_TOLERANCE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_FAULT_TOLERANCE_H

#include "common/documents/shelf.h"

/* One line on stderr. Without a shelf (NULL), or a roster on it: how many nodes it takes to bear one. */
void fault_tolerance_print(const struct document *policy, const struct shelf *s);

#endif
