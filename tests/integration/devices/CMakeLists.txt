foreach(name inventory fleet vouched)
  add_test(NAME devices.${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(devices.${name} PROPERTIES LABELS integration TIMEOUT 900
                       ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;ENFILADE_SHIFT=$<TARGET_FILE:shift>")
endforeach()
