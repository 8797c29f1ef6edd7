# A toy factor and a toy format, to copy from: the product's two tables with one more name each.
add_executable(drill_test extension_test.c prefix.c toy.c
    ${CMAKE_SOURCE_DIR}/common/evidence/evidence.c ${CMAKE_SOURCE_DIR}/common/factors/tree.c)
enf_rows(drill_test FACTOR_TYPES evidence prefix)
enf_rows(drill_test EVIDENCE_FORMATS tpm2 toy)
target_link_libraries(drill_test PRIVATE enf_admission PkgConfig::CMOCKA)
add_test(NAME unit.drill COMMAND drill_test)
set_tests_properties(unit.drill PROPERTIES LABELS unit)
