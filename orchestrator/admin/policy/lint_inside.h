/* lint_inside: the parts of `policy lint`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_POLICY_LINT_INSIDE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_POLICY_LINT_INSIDE_H

#include "orchestrator/admin/policy/scene.h"
#include "orchestrator/cli/remarks.h"

void lint_factors(const struct scene *s, struct remarks *r); /* what a workload must have, and who must approve */
void lint_nodes(const struct scene *s, struct remarks *r);   /* who holds the shares */
void lint_roles(const struct scene *s, const struct policy_template *t, struct remarks *r); /* who signs documents */
void lint_other_roles(struct remarks *r); /* what holds for them under every policy */
void lint_evidence(const struct reference *want, struct remarks *r);
void lint_chips(const struct scene *s, struct remarks *r);

typedef bool (*lint_leaf_test)(const struct factor *leaf, const void *arg);
bool lint_stage_holds(const struct policy_stage *stage, lint_leaf_test is_met, const void *arg);
bool lint_template_holds(const struct policy_template *t, lint_leaf_test is_met, const void *arg);
/* False: it is certain that no choice of the sharing's members meets the template. The roster is known. */
bool lint_can_walk(const struct scene *s, const struct policy_template *t, const struct envelope_sharing *sharing);

#endif
