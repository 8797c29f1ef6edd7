/* remote_old_workloads: finds the workloads that still open the secrets of a former owner. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_OLD_WORKLOADS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_OLD_WORKLOADS_H

#include "orchestrator/client/remote/remote.h"

typedef void (*remote_old_workloads_visit)(void *arg, const char *name);
/* Visits the workloads whose last secret of this prefix was a former owner's. It fails unless a majority answers
 * (remote_explain). */
MUST_CHECK int remote_old_workloads_each_of_former_owner(struct remote *r, const char *prefix,
                                                         remote_old_workloads_visit visit, void *arg, struct err *err);

#endif
