/* recovery_findings: reports what recovery keys allow, in `policy lint` and `policy diff`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_RECOVERY_FINDINGS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_RECOVERY_FINDINGS_H

#include "orchestrator/admin/analysis/policy_context.h"

void recovery_findings_lint(const struct policy *p, struct diagnostics *r);
void recovery_findings_diff(const struct policy *was, const struct policy *now, struct diagnostics *r);
/* Lists the envelopes whose recovery keys are not those of s->policy. */
void recovery_findings_envelopes(const struct policy_context *s, struct diagnostics *r);

#endif
