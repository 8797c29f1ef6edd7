# Benchmarks are run by hand (README.md); here: the table's arithmetic, and that each runs and gives figures. No time is judged.
add_test(NAME bench.table COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/table_test.py)
add_test(NAME manual.limits COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/limits_test.py)
set_tests_properties(bench.table manual.limits PROPERTIES LABELS "bench;quick")
add_test(NAME bench.scenario COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/scenario --form small)
set_tests_properties(bench.scenario PROPERTIES LABELS bench ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin")
if(LONG)
  add_test(NAME bench.runs COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/confirm_bench --nodes 4 --rates 5 --seconds 2
                                   --walks 1 --faults dead,slow --fault-rate 5)
  set_tests_properties(bench.runs PROPERTIES LABELS "bench;integration" TIMEOUT 900 ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin")
  foreach(subject opens visits mesh devices scale ledgers crowds)
    add_test(NAME bench.small.${subject} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --only ${subject} --form small --rounds 1
                                                 --bin ${CMAKE_BINARY_DIR}/bin --results ${CMAKE_CURRENT_BINARY_DIR}/small)
    set_tests_properties(bench.small.${subject} PROPERTIES LABELS bench RESOURCE_LOCK packages)
  endforeach()
endif()
add_executable(day_bench day_bench.c)
target_link_libraries(day_bench PRIVATE enf_node)
add_test(NAME bench.day COMMAND day_bench 1)
set_tests_properties(bench.day PROPERTIES LABELS bench ENVIRONMENT TMPDIR=/dev/shm)
if(NOT SANITIZE)
  add_test(NAME bench.guests COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/guests_bench.py --visits 10 --rounds 1)
  set_tests_properties(bench.guests PROPERTIES LABELS bench
                       ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/test-bin;ENFILADE_SHIFT=$<TARGET_FILE:shift>")
  add_test(NAME bench.reseal COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/reseal_bench.py --envelopes $<IF:$<BOOL:${LONG}>,2000,3>)
  set_tests_properties(bench.reseal PROPERTIES LABELS bench
                       ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;ENFILADE_SHIFT=$<TARGET_FILE:shift>")
endif()
