/* backup_drill: `node backup --check` says what a restore from a backup would bring back. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_DRILL_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_DRILL_H

#include "orchestrator/admin/join/node_command.h"

/* Prints the result, and returns the exit code. It needs no host, and takes no lock. `directory` is `source`, or what
 * was unpacked from it. On the node's host, it marks a backup of the present keys that has passed, unless that would be
 * lost with the host. */
MUST_CHECK int backup_drill(const struct node_command *o, const char *source, const char *directory, struct err *err);
/* Prints on stderr what a new key backup lacks. Returns false if it is complete. */
bool backup_drill_print_faults(const struct node_command *o, const char *directory);

#endif
