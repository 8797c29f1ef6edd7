# Metrics and health checks.
target_sources(enf_node PRIVATE metrics.c backup_monitor.c token_monitor.c readiness.c prometheus.c)
set_property(SOURCE prometheus.c TARGET_DIRECTORY enf_node
             PROPERTY COMPILE_DEFINITIONS ENFILADE_VERSION="${PROJECT_VERSION}")
install(DIRECTORY ${CMAKE_SOURCE_DIR}/deploy/monitoring DESTINATION share/enfilade
        PATTERN README.md EXCLUDE)
