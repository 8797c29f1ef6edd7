# A workload's visit, from its first byte to its answer.
target_sources(enf_node PRIVATE visit_approvals.c visit_evidence.c denial.c evidence_summary.c fair_queue.c grant.c device_grants.c issue.c judge.c nonces.c peer.c
    quota.c revoked_request.c session.c session_accept.c session_places.c session_revocation.c log_throttle.c sweep.c visit_keys.c visit_stats.c visit_log.c visit_outcome.c visit_progress.c visit_quote.c visit_report.c visit_secret.c visit.c)
