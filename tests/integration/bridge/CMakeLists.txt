# enfilade-bridge, alone and with the real programs that use it.
if(NOT TARGET enfilade-bridge)
  return()
endif()
enf_test(bridge.api PYTHON api_test.py TIMEOUT 600)
enf_test(bridge.approvals PYTHON approvals_test.py TIMEOUT 600)
enf_test(bridge.keys PYTHON keys_test.py TIMEOUT 600)
enf_test(bridge.memory PYTHON memory_test.py UNSANITIZED TIMEOUT 600)
enf_test(bridge.retire PYTHON retire_test.py TIMEOUT 600)
enf_test(bridge.secrets PYTHON secrets_test.py TIMEOUT 600)
enf_test(bridge.expiry PYTHON expiry_test.py TIMEOUT 1500) # it may have to build release 0.3
foreach(name clients vault mariadb kubernetes)
  enf_test(bridge.${name} PYTHON ${name}_test.py TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
