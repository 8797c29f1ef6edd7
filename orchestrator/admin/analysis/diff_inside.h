/* diff_inside: declares the two halves of `policy diff`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_DIFF_INSIDE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_DIFF_INSIDE_H

#include "orchestrator/admin/analysis/policy_context.h"
#include "orchestrator/cli/diagnostics.h"

/* Reports everything that `now` allows and `was` does not as WEAKER or UNKNOWN. The time zone tables of both must
 * cover the lifetime of `now`. `details`, which may be `r`, gets the findings that add nothing to diff_conditions.h:
 * the examples, the changed numbers, and what has become stricter. */
void diff_rules(const struct document *was, const struct document *now, struct diagnostics *r,
                struct diagnostics *details);
/* Reports what happens to sealed secrets under s->policy. `file` is that policy's signed note or text. */
void diff_envelopes(const struct policy_context *s, const struct document *was, struct bytes file,
                    struct diagnostics *r);

#endif
