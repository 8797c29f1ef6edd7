/* policy_fit: gives a policy the stages that a first policy would have on today's nodes. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_FIT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_FIT_H

#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_shape.h"

/* `best` is from policy_shape_choose. A policy for signing keys is never weaker, because it needs its own shape. */
bool policy_fit_is_weaker(const struct document *policy, const struct document *roster,
                          const struct policy_shape *best);

/* Returns the node failures that a value tolerates if it is put now, or -1 if the policy needs more nodes. A node that
 * is being replaced does not count. */
int policy_fit_tolerance(const struct document *policy, const struct document *roster, const struct document *status);
/* Is a node being replaced, revoked or halted? The nodes that serve are then not those that a policy should fit. */
bool policy_fit_is_unsettled(const struct document *roster, const struct document *status);
/* Has the network shrunk, so that the policy's new values have no spare node, or cannot be put, unlike those of `best`?
 */
bool policy_fit_is_outgrown(const struct document *policy, const struct document *roster, const struct document *status,
                            const struct policy_shape *best);
bool policy_fit_separates_operators(const struct document *policy); /* in its weakest template */
unsigned policy_fit_count_nodes(const struct document *policy);     /* that its weakest template needs */

/* Sets *ret_rules to the policy's tree with those stages. Errors: ERR_NOMEM, and ERR_CONFIG with a clause that names a
 * condition which the new stages would lose. */
MUST_CHECK int policy_fit_rules(const struct document *policy, const struct document *roster,
                                const struct document *status, const struct policy_shape *best, json_t **ret_rules,
                                struct err *err);

#endif
