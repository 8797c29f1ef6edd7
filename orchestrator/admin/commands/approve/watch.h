/* watch: `enfilade approve --watch`, which follows each request from its announcement to its ending. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_WATCH_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_WATCH_H

#include "orchestrator/admin/commands/approve/approve_run.h"

/* Reconnects to unreachable nodes. It returns 0 when stdout or the terminal is closed, and an error only if the user's
 * key fails or every node refuses it. */
MUST_CHECK int watch_run(struct approve_run *d, struct err *err);

#endif
