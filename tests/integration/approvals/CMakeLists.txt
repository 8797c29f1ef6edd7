foreach(name notes language life)
  add_executable(${name}_test ${name}_test.c)
  target_link_libraries(${name}_test PRIVATE enf_node PkgConfig::CMOCKA)
  add_test(NAME approvals.${name} COMMAND ${name}_test)
  set_tests_properties(approvals.${name} PROPERTIES LABELS unit)
endforeach()

function(enf_approvals name bin)
  add_test(NAME approvals.${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/approvals_test.py ${ARGN})
  set_tests_properties(approvals.${name} PROPERTIES LABELS integration TIMEOUT 600
                       ENVIRONMENT "ENFILADE_BIN=${bin};ENFILADE_SHIFT=$<TARGET_FILE:shift>;ENFILADE_LIBRARY=$<TARGET_FILE:libenfilade>")
endfunction()
if(NOT SANITIZE) # the clock is preloaded
  enf_approvals(network ${CMAKE_BINARY_DIR}/bin)
  add_test(NAME approvals.links COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/links_test.py)
  set_tests_properties(approvals.links PROPERTIES LABELS integration TIMEOUT 600
                       ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;ENFILADE_SHIFT=$<TARGET_FILE:shift>")
  if(BUILDS)
    enf_approvals(mutants ${BUILDS}/mutants/bin --mutants)
  endif()
endif()
