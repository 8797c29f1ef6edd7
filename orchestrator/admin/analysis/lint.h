/* lint: runs every check of `policy lint`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_LINT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_LINT_H

#include "orchestrator/admin/analysis/policy_context.h"

/* `source` names the policy's file in messages. */
void lint_policy(const struct policy_context *s, const char *source, struct diagnostics *r);

#endif
