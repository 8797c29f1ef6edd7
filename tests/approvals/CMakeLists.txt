add_executable(notes_test notes_test.c)
target_link_libraries(notes_test PRIVATE enf_node PkgConfig::CMOCKA)
add_test(NAME approvals.notes COMMAND notes_test)
set_tests_properties(approvals.notes PROPERTIES LABELS unit)

function(enf_approvals name bin)
  add_test(NAME approvals.${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/approvals_test.py ${ARGN})
  set_tests_properties(approvals.${name} PROPERTIES LABELS integration TIMEOUT 600
                       ENVIRONMENT "ENFILADE_BIN=${bin};ENFILADE_SHIFT=$<TARGET_FILE:shift>;ENFILADE_LIBRARY=$<TARGET_FILE:libenfilade>")
endfunction()
if(NOT SANITIZE) # the clock is preloaded
  enf_approvals(network ${CMAKE_BINARY_DIR}/bin)
  if(BUILDS)
    enf_approvals(mutants ${BUILDS}/mutants/bin --mutants)
  endif()
endif()
