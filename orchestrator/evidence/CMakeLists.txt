# Evidence in files, the GPU attester, and two helper programs that keep libcurl and libxml2 out of the others.
add_compile_definitions(ENFILADE_VERSION="${PROJECT_VERSION}")

add_library(enf_evidence_file STATIC evidence_file.c)
target_link_libraries(enf_evidence_file PUBLIC enf_evidence)
add_executable(enfilade-gpu-evidence gpu_main.c nvattest_output.c)
target_link_libraries(enfilade-gpu-evidence PRIVATE enf_evidence_file)
set_target_properties(enfilade-gpu-evidence PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
install(TARGETS enfilade-gpu-evidence RUNTIME DESTINATION bin)
if(NOT HELPERS)
  return()
endif()
add_library(enf_http_client STATIC http_client.c)
target_link_libraries(enf_http_client PUBLIC enf_evidence PkgConfig::CURL)
add_executable(enfilade-collateral collateral_main.c fetch_run.c vendor_http.c)
target_link_libraries(enfilade-collateral PRIVATE enf_evidence_file enf_collateral enf_http_client)
add_executable(enfilade-manifest manifest_main.c ${PROJECT_SOURCE_DIR}/common/evidence/nvidia/nvidia_rim.c)
target_link_libraries(enfilade-manifest PRIVATE enf_evidence PkgConfig::XMLSEC)
set_target_properties(enfilade-collateral enfilade-manifest
                      PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
add_dependencies(enfilade enfilade-manifest)
install(TARGETS enfilade-collateral enfilade-manifest RUNTIME DESTINATION bin)
install(FILES ${PROJECT_SOURCE_DIR}/deploy/systemd/enfilade-collateral.service ${PROJECT_SOURCE_DIR}/deploy/systemd/enfilade-collateral.timer
        DESTINATION lib/systemd/system)
