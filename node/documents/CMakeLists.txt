# Documents: how they arrive, and what ends.
target_sources(enf_node PRIVATE envelope_store.c expiry_monitor.c envelope_summary.c intake.c skipped.c notes.c envelope_layout.c papers.c papers_find.c
    lazy_load.c log_once.c updater.c updater_poll.c updater_envelopes.c updater_watch.c updater_plan.c)
target_sources(enf_node PRIVATE closed_secrets.c roster_history.c stored_parts.c updater_parts.c)
