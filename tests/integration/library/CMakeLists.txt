# libenfilade inside other programs.
add_executable(library_host host.c)
add_executable(library_poll ${PROJECT_SOURCE_DIR}/deploy/examples/embedding/poll.c)
add_executable(library_libuv ${PROJECT_SOURCE_DIR}/deploy/examples/embedding/libuv.c)
foreach(program host poll libuv)
  target_link_libraries(library_${program} PRIVATE enfilade::enfilade Threads::Threads)
  set_target_properties(library_${program} PROPERTIES OUTPUT_NAME ${program} RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
endforeach()
target_link_libraries(library_libuv PRIVATE PkgConfig::UV)

set(env ENFILADE_HOSTS=${CMAKE_CURRENT_BINARY_DIR} ${LIBRARY} ${SHIFT})
enf_test(library.embedded PYTHON embedded_test.py TIMEOUT 600 ENV ${env})
enf_test(library.embedded.quick PYTHON embedded_test.py ARGS Requests Changes.test_nothing_changes Examples.test_libuv_follows_the_generations
         LABELS integration quick excerpt TIMEOUT 300 ENV ${env})
if(LONG)
  enf_test(library.soak PYTHON soak_test.py UNSANITIZED ARGS 3600 TIMEOUT 4200 ENV ${env})
endif()
enf_test(library.many PYTHON many_test.py UNSANITIZED TIMEOUT 300 ENV ${LIBRARY})
enf_test(library.names PYTHON names_test.py TIMEOUT 300 ENV ${LIBRARY})
enf_test(library.own_user PYTHON own_user_test.py TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(library.old_image PYTHON old_image_test.py TIMEOUT 180 ENV ${LIBRARY} ${SHIFT})
enf_test(library.embed PYTHON embed_test.py TIMEOUT 360 ENV ${LIBRARY})
enf_test(library.deadline PYTHON deadline_test.py TIMEOUT 360 ENV ${env} ENFILADE_LATE_EXIT=$<TARGET_FILE:late_exit>)
# This test changes the machine's core_pattern while it runs, and aborts the programs to search their core dumps.
enf_test(library.leak PYTHON leak_test.py UNSANITIZED TIMEOUT 540 ENV ${LIBRARY} ENFILADE_EXPECTED_CRASH=SIGABRT
         PROPERTIES RESOURCE_LOCK core_pattern)
