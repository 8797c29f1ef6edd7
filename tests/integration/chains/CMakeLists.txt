set(python /usr/bin/python3 -B)
add_executable(choose ../../unit/chain_reference/choose.c)
target_link_libraries(choose PRIVATE enf_admission)
add_test(NAME chains.reference
         COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/reference_test.py $<TARGET_FILE:choose> $<IF:$<BOOL:${LONG}>,10000,200>)
set_tests_properties(chains.reference PROPERTIES LABELS unit)
if(NOT SANITIZE)
  add_test(NAME chains.walks COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/walks_test.py)
  set_tests_properties(chains.walks PROPERTIES LABELS integration
                       ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;ENFILADE_BUILDS=${BUILDS}")
  add_test(NAME chains.owner COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/owner_test.py)
  set_tests_properties(chains.owner PROPERTIES LABELS integration ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin")
endif()
