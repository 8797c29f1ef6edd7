# Drills of `enfilade node`.
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(stride 7)
if(LONG)
  set(stride 1)
endif()
add_test(NAME lifecycle.drills COMMAND /usr/bin/python3 -B ${here}/drills.py)
add_test(NAME lifecycle.interrupted COMMAND /usr/bin/python3 -B ${here}/interrupted.py ${stride})
set_tests_properties(lifecycle.drills lifecycle.interrupted PROPERTIES LABELS integration TIMEOUT 900
                     ENVIRONMENT ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin)
foreach(case Replacing Policies Statuses RostersAndRoots)
  string(TOLOWER ${case} name)
  add_test(NAME lifecycle.outage_${name} COMMAND /usr/bin/python3 -B ${here}/outage_test.py ${case})
  set_tests_properties(lifecycle.outage_${name} PROPERTIES LABELS integration TIMEOUT 600
                       ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;ENFILADE_SHIFT=$<TARGET_FILE:shift>")
endforeach()
