# The control socket of a running node, and the commands that read a node's store.
target_sources(enf_node PRIVATE access.c attestation_reply.c clients.c control.c publish.c publish_check.c requests.c status_query.c
    deltas.c import_aside.c store_monitor.c view.c
    envelope_monitor.c envelope_scan.c exposures.c health.c history_query.c margins.c owner_filter.c records_query.c)
target_sources(enfilade-node PRIVATE erase.c export.c export_data.c)
