/* lint: runs every check of `policy lint`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_LINT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_LINT_H

#include "orchestrator/admin/analysis/policy_context.h"
#include "orchestrator/cli/diagnostics.h"

/* The `cause` of a warning. With any but LINT_OTHER, its code and subject name a group, such as "region" "west". */
enum lint_cause {
    LINT_OTHER,
    LINT_SHARES,   /* the group has enough shares */
    LINT_MEMBERS,  /* without it, too few members are left */
    LINT_MIRRORS,  /* without it, too few mirrors are left */
    LINT_APPROVER, /* it is one person, without whom too few approvers are left */
};

/* `source` names the policy's file in messages. */
void lint_policy(const struct policy_context *s, const char *source, struct diagnostics *r);
/* Returns true if no template can be passed without approvals. */
bool lint_always_needs_approvals(const struct policy *p);

#endif
