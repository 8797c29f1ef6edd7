add_executable(keys_rules_test ../../unit/key_rules_test.c)
target_link_libraries(keys_rules_test PRIVATE enf_test_network enf_admission PkgConfig::CMOCKA PkgConfig::JANSSON)
add_test(NAME keys.rules COMMAND keys_rules_test)
set_tests_properties(keys.rules PROPERTIES LABELS unit)

if(NOT SANITIZE)
  set(python /usr/bin/python3 -B)
  add_test(NAME keys.tokens COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/tokens_test.py)
  set_tests_properties(keys.tokens PROPERTIES LABELS integration ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin")
  add_test(NAME keys.walks COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/walks_test.py)
  set_tests_properties(keys.walks PROPERTIES LABELS integration
                       ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/test-bin;ENFILADE_MODULE=$<TARGET_FILE:enfilade-pkcs11>;ENFILADE_LIBRARY=$<TARGET_FILE:libenfilade>")
endif()
