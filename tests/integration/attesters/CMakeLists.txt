# Attesters against stand-ins of the interfaces that they use; enrolment of TPMs.
add_library(guest_calls MODULE fake_kernel_calls.c)
target_compile_options(guest_calls PRIVATE -fno-sanitize=all)
target_link_options(guest_calls PRIVATE -fno-sanitize=all)
set(env ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin ENFILADE_LONG=${LONG}
        ENFILADE_GUEST_CALLS=$<TARGET_FILE:guest_calls>)
foreach(name cloud command enrol kernel tpm verified)
  add_test(NAME attesters.${name}
           COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(attesters.${name} PROPERTIES LABELS integration TIMEOUT 300
                       ENVIRONMENT "${env}")
endforeach()
