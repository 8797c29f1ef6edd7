/* closed: says why no workload can open a version now, however many nodes serve. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_CLOSED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_CLOSED_H

#include "orchestrator/admin/remote/remote.h"

/* Returns 0 if no reason is known. Otherwise the text of the error can follow the word "because". Call it after
 * remote_sync. It usually asks one node. */
MUST_CHECK int closed_check(struct remote *r, const struct document *policy, const struct document *envelope,
                            struct err *err);

#endif
