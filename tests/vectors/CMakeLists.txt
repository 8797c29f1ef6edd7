add_subdirectory(generators)
add_subdirectory(python)
enf_test(released COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/released/open ENV LOCALNET_SECONDS=120)
