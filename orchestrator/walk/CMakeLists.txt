# The library's walk.
target_sources(enf_orchestrator PRIVATE client.c expiry_notice.c harvest.c payload_download.c payload_key.c open.c approval_wait.c plan.c report.c route.c
    walk.c walk_begin.c walk_documents.c walk_grants.c walk_members.c walk_backoff.c walk_errors.c walk_progress.c needed_evidence.c
    pcr_signature_file.c shared_quotes.c walk_quotes.c walk_verify.c open_many.c walk_group.c)
