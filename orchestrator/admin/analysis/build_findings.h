/* build_findings: tells the signers of a policy who else can admit code, in `policy lint` and `policy diff`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_BUILD_FINDINGS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_BUILD_FINDINGS_H

#include "orchestrator/cli/diagnostics.h"

/* `status` may be NULL. */
void build_findings_lint(const struct policy *p, const struct document *status, struct diagnostics *r);
/* Reports the signers and keys that `now` adds. The solver decides whether they make a stage weaker. */
void build_findings_diff(const struct policy *was, const struct policy *now, struct diagnostics *r);

#endif
