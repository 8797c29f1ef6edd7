/* verbs: the commands of `enfilade node`. Each reports its own result (node_command_finish). */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NODE_VERBS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NODE_VERBS_H

#include "orchestrator/admin/node/host.h"
#include "orchestrator/admin/node/roster_change.h"

/* On a node's host. */
MUST_CHECK int join_run(struct host *h, struct err *err);
MUST_CHECK int start_run(struct host *h, struct err *err);
MUST_CHECK int rotate_run(struct host *h, struct err *err);
MUST_CHECK int backup_run(struct host *h, struct err *err);
MUST_CHECK int backup_move(struct host *h, struct err *err);
MUST_CHECK int restore_run(struct host *h, struct err *err);
/* How join, rotate and restore end: the node starts if the roster lists h->me, else its entry is
 * handed out. */
MUST_CHECK int start_or_write_entry(struct host *h, struct err *err);

/* Where the roster is signed. */
MUST_CHECK int admit_run(struct roster_change *a, struct err *err);
MUST_CHECK int admit_remove(struct roster_change *a, struct err *err);

#define BACKUP_SUMS "SHA256SUMS" /* written last: a folder without it is no backup */

#endif
