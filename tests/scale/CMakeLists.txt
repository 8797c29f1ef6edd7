add_executable(stock_envelopes ../lib/programs/fill_envelopes.c)
target_link_libraries(stock_envelopes PRIVATE enf_node)
set_target_properties(stock_envelopes PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})

add_test(NAME scale.envelopes COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/envelopes_test.py
                                      $<IF:$<BOOL:${LONG}>,100000,1100> $<IF:$<BOOL:${LONG}>,200,70>)
foreach(name commands senders)
  add_test(NAME scale.${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
endforeach()
set_tests_properties(scale.envelopes scale.commands scale.senders PROPERTIES LABELS integration TIMEOUT 1800
                     ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;ENFILADE_SHIFT=$<TARGET_FILE:shift>")
