/* policy_leaves: searches the single factors of a policy, and tests what can be passed with some of them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_LEAVES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_LEAVES_H

#include "common/admission/admission.h"

#define POLICY_LEAVES_MAX (STAGES_ALL_MAX * FACTOR_LEAVES_MAX)

/* Lists the leaves of all stages in their order, and returns their number. */
size_t policy_leaves(const struct policy *p, const struct factor *ret[POLICY_LEAVES_MAX]);
bool policy_leaves_include(const struct policy *p, bool (*matches)(const struct factor *leaf));

/* These ask admission_of whether anybody can pass with only the leaves that is_met accepts. `t` is NULL for any
 * template. */
bool policy_leaves_pass_stage(const struct policy_stage *stage, requester_filter is_met, const void *arg);
bool policy_leaves_pass(const struct policy *p, const struct policy_template *t, requester_filter is_met,
                        const void *arg);

#endif
