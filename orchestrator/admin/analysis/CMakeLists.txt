target_sources(enf_admin PRIVATE
  build_findings.c
  diff.c
  diff_envelopes.c
  diff_rules.c
  lint_evidence.c
  lint_factors.c
  lint_majority.c
  lint_nodes.c
  lint_passable.c
  lint_quantum.c
  lint_repair.c
  lint_roles.c
  lint_tokens.c
  policy_body.c
  policy_context.c
  recovery_findings.c
)
