# enfilade network.
target_sources(enfilade PRIVATE margin_report.c exposure_report.c network_watch.c health_report.c network.c network_files.c network_init.c
    network_status.c spec.c template.c)
