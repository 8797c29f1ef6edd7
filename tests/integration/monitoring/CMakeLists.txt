# Metrics, readiness, logs, alerts and dashboard, on one small network.
add_test(NAME watch COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/watch_test.py)
set_tests_properties(watch PROPERTIES LABELS integration TIMEOUT 900 COST 150)
set_property(TEST watch PROPERTY ENVIRONMENT
             ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin ENFILADE_FLIP=$<TARGET_FILE:flip-entry>
             ENFILADE_SHIFT=$<TARGET_FILE:shift> ENFILADE_FAILIO_LIBRARY=$<TARGET_FILE:failio>
             ENFILADE_QUIRKY=$<TARGET_FILE:quirky> ENFILADE_LONG=${LONG})

add_executable(counting_test ../../unit/metrics_counting_test.c)
target_link_libraries(counting_test PRIVATE enf_node PkgConfig::CMOCKA)
add_test(NAME watch.counting COMMAND counting_test)
set_tests_properties(watch.counting PROPERTIES LABELS unit)
