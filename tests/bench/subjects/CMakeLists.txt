# The C programs that the subjects of tests/bench/run use.
add_executable(tls_connect tls_connect.c)
target_link_libraries(tls_connect PRIVATE enf_base)
add_executable(visit_baseline visit_baseline.c)
target_link_libraries(visit_baseline PRIVATE enf_tokend)
add_executable(disk_bench disk_bench.c)
target_link_libraries(disk_bench PRIVATE enf_node_log)
