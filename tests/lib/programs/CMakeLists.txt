# Programs that the Python tests and the benchmarks run. The top CMakeLists.txt builds flip_entry.c and test_roots.c.
add_executable(fill_ledger fill_ledger.c)
target_link_libraries(fill_ledger PRIVATE enf_node_log)
add_executable(fill_envelopes fill_envelopes.c)
target_link_libraries(fill_envelopes PRIVATE enf_node)
add_executable(concurrent_opens concurrent_opens.c)
target_link_libraries(concurrent_opens PRIVATE libenfilade Threads::Threads)
add_executable(warm_walks warm_walks.c)
target_link_libraries(warm_walks PRIVATE libenfilade)
