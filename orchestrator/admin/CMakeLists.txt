# enf_admin: the libraries of the administration commands; enfilade-admin: the commands.
add_library(enf_admin STATIC)
target_link_libraries(enf_admin PUBLIC enf_client enf_collateral enf_evidence_file enf_key_attestation)
add_executable(enfilade-admin main.c)
target_link_libraries(enfilade-admin PRIVATE enf_admin)
foreach(directory analysis base change commands describe guard host join key loader publish remote signer survey)
  add_subdirectory(${directory})
endforeach()
install(TARGETS enfilade-admin RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES ${PROJECT_SOURCE_DIR}/deploy/systemd/enfilade-issuer@.service ${PROJECT_SOURCE_DIR}/deploy/systemd/enfilade-issuer@.timer
              ${PROJECT_SOURCE_DIR}/deploy/systemd/enfilade-audit.service
        DESTINATION lib/systemd/system)
