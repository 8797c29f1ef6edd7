/* start: the last step of join, rotate and restore. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_START_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_START_H

#include "orchestrator/admin/host/host.h"

/* Starts the node if the roster lists h->me, and otherwise writes its entry for the roster's signers. A connected host
 * posts the entry, and starts the node once it is admitted. */
MUST_CHECK int start_or_write_entry(struct host *h, struct err *err);

#endif
