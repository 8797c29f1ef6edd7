/* remote_old_workloads: finds the workloads that use an old release or an old owner, from the nodes' last grants. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_OLD_WORKLOADS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_OLD_WORKLOADS_H

#include "common/documents/devices.h"
#include "orchestrator/client/remote/remote.h"

/* `d` is NULL for workloads that are not enrolled. `release` is the N of release 0.N. */
typedef void (*remote_old_workloads_release_visit)(void *arg, const struct document *policy, const struct device *d,
                                                   unsigned release);
/* For each policy that is not halted, visits the unrevoked workloads whose last grant under it was to a release that
 * nodes refuse. Those that are not enrolled cannot be told apart, so they count if such a grant was their last one, or
 * within a week.
 *
 * It asks the HSM nodes that have answered the last sync. If one of them fails, it still visits what the others know,
 * and returns that node's error. ERR_REFUSED if this login has no right to ask. */
MUST_CHECK int remote_old_workloads_each_of_old_release(struct remote *r, remote_old_workloads_release_visit visit,
                                                        void *arg, struct err *err);

typedef void (*remote_old_workloads_visit)(void *arg, const char *name);
/* Visits the workloads whose last secret of this prefix was a former owner's. It fails unless a majority answers
 * (remote_explain). */
MUST_CHECK int remote_old_workloads_each_of_former_owner(struct remote *r, const char *prefix,
                                                         remote_old_workloads_visit visit, void *arg, struct err *err);
/* Returns whether any workload is known to have opened a former owner's secret since then. */
bool remote_old_workloads_has_former_owner(struct remote *r, uint64_t since_ms);

#endif
