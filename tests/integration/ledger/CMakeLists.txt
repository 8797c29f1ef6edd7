# Long logs: a start, audits, the disk, retention.
add_executable(fill-ledger ../../lib/programs/fill_ledger.c)
add_executable(disk_bench ../../bench/subjects/disk_bench.c)
target_link_libraries(fill-ledger PRIVATE enf_node_log)
target_link_libraries(disk_bench PRIVATE enf_node_log)

add_executable(doubt_test ../../unit/doubt_test.c)
target_link_libraries(doubt_test PRIVATE enf_test_mirror)
add_test(NAME ledgers.doubt COMMAND doubt_test)
add_executable(own_log_test ../../unit/own_log_test.c)
target_link_libraries(own_log_test PRIVATE enf_test_visit PkgConfig::CMOCKA)
add_test(NAME ledgers.own_log COMMAND own_log_test)
set_tests_properties(ledgers.doubt ledgers.own_log PROPERTIES LABELS unit)

add_test(NAME ledgers.long_logs COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/long_logs_test.py)
set_tests_properties(ledgers.long_logs PROPERTIES LABELS integration TIMEOUT 900
                     ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin")
