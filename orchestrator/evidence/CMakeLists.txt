# Evidence in files, and the two helper programs that keep libcurl and libxml2 out of the others.
add_compile_definitions(ENFILADE_VERSION="${PROJECT_VERSION}")

add_library(enf_evidence_file STATIC evidence_file.c)
target_link_libraries(enf_evidence_file PUBLIC enf_evidence)
if(NOT HELPERS)
  return()
endif()
add_executable(enfilade-collateral collateral_main.c vendor_http.c)
target_link_libraries(enfilade-collateral PRIVATE enf_evidence_file PkgConfig::CURL)
add_executable(enfilade-manifest manifest_main.c ${PROJECT_SOURCE_DIR}/common/evidence/nvidia/nvidia_rim.c)
target_link_libraries(enfilade-manifest PRIVATE enf_evidence PkgConfig::XMLSEC)
set_target_properties(enfilade-collateral enfilade-manifest
                      PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
add_dependencies(enfilade enfilade-manifest)
install(TARGETS enfilade-collateral enfilade-manifest RUNTIME DESTINATION bin)
