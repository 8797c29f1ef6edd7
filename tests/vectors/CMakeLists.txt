add_subdirectory(generators)
add_subdirectory(python)
if(NOT SANITIZE) # it preloads libfaketime
  enf_test(released COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/released/open ENV LOCALNET_SECONDS=120)
endif()
