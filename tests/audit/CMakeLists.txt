# Audit by anybody: C2SP's formats, witnesses, and the two pages.
add_executable(c2sp_test c2sp_test.c)
target_link_libraries(c2sp_test PRIVATE enf_ledger PkgConfig::CMOCKA)
add_test(NAME audit.c2sp COMMAND c2sp_test)
set_tests_properties(audit.c2sp PROPERTIES LABELS unit)

function(enf_audit name)
  add_test(NAME audit.${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(audit.${name} PROPERTIES LABELS integration TIMEOUT 900
                       ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;${ARGN}")
endfunction()
if(NOT SANITIZE)
  enf_audit(pages "AUDIT_WALKS=$<IF:$<BOOL:${LONG}>,72000,1000>")
endif()
if(LONG OR NOT SANITIZE)
  enf_audit(coverage)
  enf_audit(inputs)
  enf_audit(witness)
endif()
