# enfilade-bridge. The static library has the protocols without their sockets, so that the fuzzers can link it.
pkg_check_modules(NGHTTP2 IMPORTED_TARGET GLOBAL libnghttp2>=1.43)
if(NOT NGHTTP2_FOUND)
  message(STATUS "No libnghttp2: enfilade-bridge is left out")
  return()
endif()

set(generated ${CMAKE_CURRENT_BINARY_DIR}/kms.pb-c.c ${CMAKE_CURRENT_BINARY_DIR}/kms.pb-c.h)
add_custom_command(OUTPUT ${generated} DEPENDS kms.proto VERBATIM
                   COMMAND ${PROTOC_C} -I ${PROJECT_SOURCE_DIR} --c_out=${PROJECT_BINARY_DIR} orchestrator/bridge/kms.proto)
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/kms.pb-c.c PROPERTIES COMPILE_OPTIONS -w)

add_library(enf_bridge STATIC grpc_session.c kms_api.c vault_api.c vault_call.c vault_kv.c vault_system.c vault_transit.c
                              vault_unsupported.c wrapping_key.c ${generated})
target_link_libraries(enf_bridge PUBLIC enf_http enf_documents PkgConfig::JANSSON PRIVATE enf_fields PkgConfig::NGHTTP2 PkgConfig::PROTOBUFC)
if(FUZZ)
  target_compile_options(enf_bridge PRIVATE -fsanitize=fuzzer-no-link)
endif()

add_executable(enfilade-bridge callers.c grpc_server.c key_command.c main.c polled_request.c secret_cache.c serve.c serve_options.c
                               version_watch.c)
target_link_libraries(enfilade-bridge PRIVATE enf_bridge libenfilade)
set_property(SOURCE main.c serve.c APPEND PROPERTY COMPILE_DEFINITIONS ENFILADE_VERSION="${PROJECT_VERSION}")
file(RELATIVE_PATH libraries ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_LIBDIR})
set_target_properties(enfilade-bridge PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin BUILD_RPATH_USE_ORIGIN ON
                                                 INSTALL_RPATH "$ORIGIN/${libraries}")
install(TARGETS enfilade-bridge RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
