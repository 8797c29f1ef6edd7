/* backup_drill: `node backup --check` says what a restore from a backup would bring back. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_DRILL_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_DRILL_H

#include "orchestrator/admin/join/node_command.h"

/* Prints the result, and returns the exit code. It needs no host, and locks and changes nothing. */
MUST_CHECK int backup_drill(const struct node_command *o, const char *directory, struct err *err);
/* Warns on stderr if a new key backup lacks something, so that it does not replace a complete one unnoticed. */
void backup_drill_warn(const struct node_command *o, const char *directory);

#endif
