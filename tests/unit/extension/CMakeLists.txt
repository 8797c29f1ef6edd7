# An example factor and an example evidence format, added to the product's two tables by name.
add_executable(extension_test extension_test.c prefix.c toy.c
    ${CMAKE_SOURCE_DIR}/common/evidence/evidence.c ${CMAKE_SOURCE_DIR}/common/factors/tree.c)
enf_rows(extension_test FACTOR_TYPES evidence prefix)
enf_rows(extension_test EVIDENCE_FORMATS tpm2 toy)
target_link_libraries(extension_test PRIVATE enf_admin PkgConfig::CMOCKA)
enf_test(unit.extension COMMAND extension_test LABELS unit)
