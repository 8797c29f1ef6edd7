# What the operator asks of a running node, and of a stopped one's store.
target_sources(enf_node PRIVATE control.c exposures.c health.c history_query.c margins.c records_query.c envelope_scan.c)
target_sources(enfilade-node PRIVATE erase.c export.c)
