/* restore_node: the parts of `node restore` that the restore of a whole network shares. `from` is the backup. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_RESTORE_NODE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_RESTORE_NODE_H

#include "orchestrator/admin/commands/host/backup_names.h"
#include "orchestrator/admin/host/host.h"

/* Checks that the backup is intact, and that the host is empty or was restored from it. */
MUST_CHECK int restore_check_backup(const struct host *h, const char *from, struct err *err);
MUST_CHECK int restore_unpack_documents(const char *from, const char *directory, struct err *err);
/* Writes all files but node.yaml. It needs h->me, and the newest documents in h->given. */
MUST_CHECK int restore_files(struct host *h, const char *from, bool with_store, struct err *err);

#endif
