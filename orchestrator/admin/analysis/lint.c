/* lint: skips the checks that rely on a sound policy if signing would refuse it. */
#include "orchestrator/admin/analysis/lint.h"
#include "orchestrator/admin/analysis/build_findings.h"
#include "orchestrator/admin/analysis/lint_inside.h"
#include "orchestrator/admin/analysis/recovery_findings.h"
#include "orchestrator/admin/base/precheck.h"

void lint_policy(const struct policy_context *s, const char *source, struct diagnostics *r)
{
    struct err why = {.code = 0};
    const bool is_sound = precheck_document(s->policy, source, &why) == 0;
    if (!is_sound)
        diagnostics_warn(r, TOPIC_SIGNING, "unsound", "", "%s", why.text);
    if (precheck_names(s->policy, source, s->roster, s->root != NULL ? &s->root->root : NULL, &why) != 0)
        diagnostics_warn(r, TOPIC_SIGNING, "dangling", "", "%s", why.text);

    if (is_sound) {
        lint_factors(s, r);
        lint_roles(s, r);
        build_findings_lint(&s->policy->policy, s->status, r);
        lint_nodes(s, r);
        recovery_findings_lint(&s->policy->policy, r);
        recovery_findings_envelopes(s, r);
        lint_repair(s, r);
        lint_promises(s, r);
    }
    lint_quantum(s, r);
}
