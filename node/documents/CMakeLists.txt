# Loading, storing and updating documents.
target_sources(enf_node PRIVATE closed_secrets.c closures.c entry_details.c envelope_store.c envelope_summary.c
    expiry_monitor.c feed_store.c fence.c intake.c late_arrivals.c layout_index.c lazy_load.c log_once.c notes.c papers.c papers_find.c roster_history.c
    record_admission.c record_store.c removal_sweep.c removals.c secret_chunks.c secret_index.c secret_listing.c skipped.c
    record_history.c set_aside.c set_aside_report.c stored_versions.c team_admission.c team_pass.c team_sweep.c
    stored_notes.c stored_parts.c updater.c updater_envelopes.c updater_parts.c updater_plan.c updater_poll.c updater_watch.c)
