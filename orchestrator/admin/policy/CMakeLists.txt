# enfilade policy
target_sources(enfilade PRIVATE cases.c diff.c diff_envelopes.c diff_rules.c lint.c lint_evidence.c
    lint_factors.c lint_passable.c lint_majority.c lint_nodes.c lint_quantum.c lint_repair.c lint_roles.c lint_tokens.c new.c object.c policy.c policy_body.c policy_context.c recovery_findings.c test.c)
target_sources(enfilade PRIVATE build_findings.c)
