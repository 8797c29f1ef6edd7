/* start: the last step of join, rotate and restore. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_START_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_START_H

#include "orchestrator/admin/host/host.h"

/* Starts the node if the roster lists h->me. Otherwise a connected host posts the entry, and starts the node once it is
 * admitted. With --documents or without a connection, that is ERR_UNAVAILABLE. */
MUST_CHECK int start_when_admitted(struct host *h, struct err *err);

#endif
