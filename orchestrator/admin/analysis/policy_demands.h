/* policy_demands: compares what two policies demand of one workload, whatever nodes they need. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_DEMANDS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_DEMANDS_H

struct json_t;

/* Both are trees from policy_draft_tree. Returns true if the workload meets the factors of `other` whenever it meets
 * those of `rules`. Factors are compared as they are written, so in doubt it returns false. */
bool policy_demands_includes(struct json_t *rules, struct json_t *other, const char *workload);

#endif
