# enfilade network.
target_sources(enfilade PRIVATE envelopes.c exposed.c glance.c health.c network.c network_files.c network_init.c
    network_status.c spec.c template.c)
