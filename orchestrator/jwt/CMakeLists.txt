# enfilade-jwt: a separate program, so that libcurl stays out of enfilade and libenfilade.
if(NOT HELPERS)
  return()
endif()
add_executable(enfilade-jwt jwt_main.c issuers.c guest_evidence.c)
target_compile_definitions(enfilade-jwt PRIVATE ENFILADE_VERSION="${PROJECT_VERSION}")
target_link_libraries(enfilade-jwt PRIVATE enf_http_client)
set_target_properties(enfilade-jwt PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
install(TARGETS enfilade-jwt RUNTIME DESTINATION bin)
