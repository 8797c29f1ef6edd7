# Benchmarks are run by hand (README.md); here only: it runs, briefly, and each part gives figures. No time is judged.
add_test(NAME bench.runs COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/confirm_bench --nodes 4 --rates 5 --seconds 2
                                 --walks 1 --faults dead,slow --fault-rate 5)
set_tests_properties(bench.runs PROPERTIES LABELS "bench;integration" TIMEOUT 900 ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin")
add_executable(day_bench day_bench.c)
target_link_libraries(day_bench PRIVATE enf_node)
add_test(NAME bench.day COMMAND day_bench 1)
set_tests_properties(bench.day PROPERTIES LABELS bench ENVIRONMENT TMPDIR=/dev/shm)
add_test(NAME bench.order COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/order_bench.py --nodes 4 --walks 2 --pause 0)
set_tests_properties(bench.order PROPERTIES LABELS bench ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin")
if(NOT SANITIZE)
  add_test(NAME bench.guests COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/guests_bench.py --visits 10 --rounds 1)
  set_tests_properties(bench.guests PROPERTIES LABELS bench
                       ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/test-bin;ENFILADE_SHIFT=$<TARGET_FILE:shift>")
  add_test(NAME bench.reseal COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/reseal_bench.py --envelopes $<IF:$<BOOL:${LONG}>,2000,3>)
  set_tests_properties(bench.reseal PROPERTIES LABELS bench
                       ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;ENFILADE_SHIFT=$<TARGET_FILE:shift>")
endif()
