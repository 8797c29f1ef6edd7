# enfilade policy
target_sources(enfilade PRIVATE cases.c diff.c diff_envelopes.c diff_rules.c lint.c lint_evidence.c
    lint_factors.c lint_holds.c lint_nodes.c lint_roles.c new.c policy.c scene.c test.c)
