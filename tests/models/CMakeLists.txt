# Models of the protocol: Spin explores those that have changed, and all in a long run; what a prover said stays with the hash of the model's text.
if(LONG)
  set(again --again)
endif()
add_test(NAME models.spin COMMAND ${MEASURE} ${CMAKE_CURRENT_SOURCE_DIR}/run spin ${again})
add_test(NAME models.results COMMAND ${MEASURE} ${CMAKE_CURRENT_SOURCE_DIR}/run results)
enf_test(models.formulas PYTHON formulas_test.py)
enf_test(models.enrolment PYTHON enrolment_test.py)
set_tests_properties(models.enrolment models.spin models.results models.formulas PROPERTIES LABELS model TIMEOUT 900)
set_tests_properties(models.spin PROPERTIES TIMEOUT 5400) # with every model changed, and beside three other tests
