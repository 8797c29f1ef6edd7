# BUILD/test-bin: the programs once more from the same objects, with test_roots.c. Never installed.
set(test_bin ${CMAKE_BINARY_DIR}/test-bin)
add_library(test_roots OBJECT ${CMAKE_CURRENT_LIST_DIR}/test_roots.c)
foreach(program enfilade enfilade-admin enfilade-node enfilade-collateral enfilade-manifest)
  get_target_property(libraries ${program} LINK_LIBRARIES)
  add_executable(test-${program} $<TARGET_OBJECTS:${program}>)
  target_link_libraries(test-${program} PRIVATE test_roots ${libraries})
  set_target_properties(test-${program} PROPERTIES OUTPUT_NAME ${program}
                        RUNTIME_OUTPUT_DIRECTORY ${test_bin})
endforeach()
add_dependencies(test-enfilade test-enfilade-admin)
file(MAKE_DIRECTORY ${test_bin})
file(CREATE_LINK ../bin/enfilade-tokend ${test_bin}/enfilade-tokend SYMBOLIC)
