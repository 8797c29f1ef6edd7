# What monitoring asks of a node. http-parser has no pkg-config file.
find_library(HTTP_PARSER_LIBRARY http_parser REQUIRED)
target_sources(enf_node PRIVATE http.c metrics.c token_monitor.c readiness.c prometheus.c)
target_link_libraries(enf_node PRIVATE ${HTTP_PARSER_LIBRARY})
set_property(SOURCE prometheus.c TARGET_DIRECTORY enf_node
             PROPERTY COMPILE_DEFINITIONS ENFILADE_VERSION="${PROJECT_VERSION}")
install(DIRECTORY ${CMAKE_SOURCE_DIR}/deploy/monitoring DESTINATION share/enfilade
        PATTERN README.md EXCLUDE)
