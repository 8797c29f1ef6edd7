/* backup: what other commands need of `node backup`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_H

#include "orchestrator/admin/host/host.h"

/* Tells the node which of its keys are backed up (backup_keys.h). A failure only warns. */
void backup_record_keys(const struct host *h, struct bytes text);

#endif
