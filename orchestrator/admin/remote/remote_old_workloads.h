/* remote_old_workloads: finds the workloads that do not trust the present members of a team.
 *
 * One before release 0.5 trusts only the first key. It stops opening a secret once another member has signed that
 * secret or its policy. A node knows the release only of the workloads that it has granted since it runs release 0.5.
 */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_OLD_WORKLOADS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_OLD_WORKLOADS_H

#include "orchestrator/admin/remote/remote.h"
#include "orchestrator/cli/description.h"

/* Sets *ret to the names of the old workloads that have opened a secret of this policy, or to "". It costs one round
 * trip to every node, and fails unless a majority answers (remote_explain). */
MUST_CHECK int remote_old_workloads(struct remote *r, const char *policy, struct description *ret, struct err *err);
/* Call this before a member first signs. It returns ERR_POLICY with the names, or only warns if allows_outage. */
MUST_CHECK int remote_old_workloads_check(struct remote *r, const char *policy, bool allows_outage, struct err *err);
/* The same before the network gets something that no earlier release can read, whatever policy a workload uses.
 * `what` is, for example, "a status with so many policies". If r is NULL, the workloads are unknown, and count as old.
 */
MUST_CHECK int remote_old_workloads_check_all(struct remote *r, const char *what, bool allows_outage, struct err *err);

/* Sets *ret to the names of the enrolled workloads whose last grant was at a connection below this level, or to "". */
MUST_CHECK int remote_old_workloads_enrolled(struct remote *r, unsigned level, struct description *ret,
                                             struct err *err);

typedef void (*remote_old_workloads_visit)(void *arg, const char *name);
/* Visits the workloads whose last secret of this prefix was a former owner's. Nodes before release 0.6 know of none.
 * Errors: ERR_VERSION, and those of remote_old_workloads. */
MUST_CHECK int remote_old_workloads_each_of_former_owner(struct remote *r, const char *prefix,
                                                         remote_old_workloads_visit visit, void *arg, struct err *err);
/* Returns whether any workload is known to have opened a former owner's secret since then. */
bool remote_old_workloads_has_former_owner(struct remote *r, uint64_t since_ms);

#endif
