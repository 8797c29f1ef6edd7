# The independent Python implementation as a test of the C one: vectors in both directions, verdicts on the same questions, and its
# own self-test.
set(PYTHON /usr/bin/python3 -B)
set(VECTORS ${CMAKE_SOURCE_DIR}/tests/vectors/own)
add_executable(judge judge.c)
target_link_libraries(judge PRIVATE enf_admission enf_ledger)
add_test(NAME vectors.python.check_c COMMAND ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/enfilade-ref vectors check ${VECTORS} --maker c)
add_test(NAME vectors.python.check_own
         COMMAND ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/enfilade-ref vectors check ${VECTORS} --maker python)
add_test(NAME vectors.python.cross COMMAND ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/crosstest.py $<TARGET_FILE:judge>)
add_test(NAME vectors.python.selftest COMMAND ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/selftest.py)
set_tests_properties(vectors.python.check_c vectors.python.check_own vectors.python.cross vectors.python.selftest
                     PROPERTIES LABELS "unit;vectors")
set_property(TEST vectors.python.selftest APPEND PROPERTY LABELS slow)
if(NOT SANITIZE)
  add_test(NAME vectors.python.walks COMMAND ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/walks_test.py)
  set_tests_properties(vectors.python.walks PROPERTIES LABELS integration ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin")
endif()
