/* lint_inside: the two halves of `policy lint`. */
#ifndef ENFILADE_CLI_POLICY_LINT_INSIDE_H
#define ENFILADE_CLI_POLICY_LINT_INSIDE_H

#include "orchestrator/cli/policy/remarks.h"
#include "orchestrator/cli/policy/scene.h"

void lint_factors(const struct scene *s, struct remarks *r); /* what a workload must have, and who must approve */
void lint_nodes(const struct scene *s, struct remarks *r);   /* who holds the shares */
/* False: it is certain that no choice of the sharing's members meets the template. The roster is known. */
bool lint_can_walk(const struct scene *s, const struct policy_template *t, const struct envelope_sharing *sharing);

#endif
