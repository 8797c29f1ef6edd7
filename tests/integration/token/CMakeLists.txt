# enf_token_test(NAME TIMEOUT [ENV...]): NAME_test.c runs enfilade-tokend with a SoftHSM token in a temporary directory.
function(enf_token_test name timeout)
  add_executable(${name}_test ${name}_test.c ../../lib/token_case.c ../../lib/token_world.c)
  target_link_libraries(${name}_test PRIVATE enf_tokend PkgConfig::CMOCKA)
  add_dependencies(${name}_test enfilade-tokend)
  enf_test(token.${name} COMMAND ${name}_test ARGS $<TARGET_FILE:enfilade-tokend> TIMEOUT ${timeout} ENV ${ARGN}
           PROPERTIES SKIP_RETURN_CODE 77)
endfunction()

if(BUILDS) # without the mutants, the cases that need one are omitted
  set(mutants ENFILADE_BUILDS=${BUILDS})
endif()
enf_token_test(token 600)
enf_token_test(token_keys 600 ${mutants})
set_property(TEST token.token_keys APPEND PROPERTY LABELS also-optimised)
enf_token_test(token_ask 600)
enf_token_test(token_pin 600 ENFILADE_PIN_STATES_MODULE=$<TARGET_FILE:pkcs11_pin_states>)
enf_token_test(token_init 600 ENFILADE_PIN_STATES_MODULE=$<TARGET_FILE:pkcs11_pin_states>)
enf_token_test(spare_workers 400)
target_link_libraries(spare_workers_test PRIVATE enf_node)
enf_test(token.transfer PYTHON transfer_test.py LABELS integration also-optimised TIMEOUT 300)
enf_test(token.token_renew PYTHON token_renew_test.py TIMEOUT 540 ENV ${mutants})
enf_test(token.counts PYTHON counts_test.py TIMEOUT 300 ENV ${SHIFT} ${FAILIO} ${mutants})
enf_test(token.break_in PYTHON break_in_test.py TIMEOUT 600)
