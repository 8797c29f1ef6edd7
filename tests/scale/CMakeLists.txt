add_test(NAME scale.envelopes COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/envelopes_test.py
                                      $<IF:$<BOOL:${LONG}>,100000,1100> $<IF:$<BOOL:${LONG}>,200,2>)
add_test(NAME scale.inventory COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/inventory_test.py
                                      $<IF:$<BOOL:${LONG}>,21,0>)
set_tests_properties(scale.envelopes scale.inventory PROPERTIES LABELS integration TIMEOUT 1800
                     ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;ENFILADE_SHIFT=$<TARGET_FILE:shift>")
