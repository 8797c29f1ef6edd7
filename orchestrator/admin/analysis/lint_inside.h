/* lint_inside: declares the parts of `policy lint`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_LINT_INSIDE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_LINT_INSIDE_H

#include "orchestrator/admin/analysis/lint.h"

/* Each of these checks adds its findings to r. README.md says what each file reports. */
void lint_factors(const struct policy_context *s, struct diagnostics *r); /* what a workload needs to pass */
void lint_nodes(const struct policy_context *s, struct diagnostics *r);   /* who holds the shares */
void lint_roles(const struct policy_context *s, struct diagnostics *r);   /* who signs documents */
void lint_promises(const struct policy_context *s, struct diagnostics *r);
void lint_quantum(const struct policy_context *s, struct diagnostics *r);
void lint_quantum_envelopes(const struct policy_context *s, struct diagnostics *r); /* also used by `policy diff` */
void lint_repair(const struct policy_context *s, struct diagnostics *r);            /* only for `repair: allowed` */
void lint_evidence(const struct reference *want, struct diagnostics *r);
void lint_guests(const struct policy_context *s, const struct policy_template *t, struct diagnostics *r);
void lint_tokens(const struct policy_context *s, const struct policy_template *t, struct diagnostics *r);
void lint_chips(const struct policy_context *s, struct diagnostics *r);

/* Returns false only if it is certain that no choice of the sharing's members meets the template. Needs the roster. */
bool lint_can_walk(const struct policy_context *s, const struct policy_template *t,
                   const struct envelope_sharing *sharing);

/* ---- lint_majority.c: checks of a template with `audit: majority` */

void lint_majority_liars(const struct roster *all, struct diagnostics *r);      /* all may be NULL */
bool lint_majority_committees(const struct roster *all, struct diagnostics *r); /* returns whether it warned */

#endif
