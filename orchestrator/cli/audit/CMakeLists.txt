# enfilade audit.
target_sources(enfilade PRIVATE audit.c audit_evidence.c audit_policy.c audit_verbs.c audit_receipt.c audit_report.c
               audit_status.c audit_trust.c audit_verify.c leaves.c ledger_export.c)
