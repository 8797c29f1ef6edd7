# libenfilade inside other programs, against one network.
if(NOT SANITIZE) # the programs here fork, jump and count their locked memory
  add_executable(library_host host.c)
  add_executable(library_poll ${PROJECT_SOURCE_DIR}/deploy/examples/embedding/poll.c)
  add_executable(library_libuv ${PROJECT_SOURCE_DIR}/deploy/examples/embedding/libuv.c)
  foreach(program host poll libuv)
    target_link_libraries(library_${program} PRIVATE enfilade::enfilade Threads::Threads)
    set_target_properties(library_${program} PROPERTIES OUTPUT_NAME ${program} RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
  endforeach()
  target_link_libraries(library_libuv PRIVATE PkgConfig::UV)

  set(environment ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin ENFILADE_HOSTS=${CMAKE_CURRENT_BINARY_DIR}
                  ENFILADE_LIBRARY=$<TARGET_FILE:libenfilade> ENFILADE_SHIFT=$<TARGET_FILE:shift>)
  add_test(NAME library.embedded COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/embedded_test.py)
  set_tests_properties(library.embedded PROPERTIES LABELS integration TIMEOUT 600 ENVIRONMENT "${environment}")
  if(LONG)
    add_test(NAME library.soak COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/soak_test.py 3600)
    set_tests_properties(library.soak PROPERTIES LABELS integration TIMEOUT 4200 ENVIRONMENT "${environment}")
  endif()
endif()
