/* restore_host: the two halves of a host's part in the restore of a network. Each may be interrupted and repeated. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_RESTORE_HOST_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_RESTORE_HOST_H

#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/host/host.h"

/* Before the change is planned. It restores the node from the backup `keys`, or stops a node that has survived. It
 * then puts what the host knows and the node's entry into the directory of backups. Nothing is lost if the restore
 * ends here: `node start` starts a survivor again. */
MUST_CHECK int restore_host_prepare(struct host *h, const char *backups, const char *keys, struct err *err);
/* Returns 0 if this complete change is the one for which the host has prepared. Otherwise the message says why not. */
MUST_CHECK int restore_host_check(const struct host *h, const struct change *c, struct err *err);
/* Returns true if the host has imported this change's root. */
bool restore_host_has_applied(const struct host *h, const struct change *c);
/* After the change is signed. It starts the node with an empty store, and imports all backups. */
MUST_CHECK int restore_host_apply(struct host *h, const char *backups, const struct change_signatures *s,
                                  struct err *err);
/* Ends the restore on this host. */
void restore_host_finish(const struct host *h, const char *backups);

#define RESTORE_HOST_BEGUN "network-restore" /* in `etc`: the time at which this host began the restore */

#endif
