# enf_tokend: everything of enfilade-tokend except its main. tests/check_program lists what the program may link.
add_library(enf_tokend STATIC canary.c config.c door.c handlers.c init.c keys.c leaf.c master.c mlkem_command.c mlkem_key.c objects.c owner_key.c peer_cache.c pin.c
                              key_import.c key_pair.c keys_owner.c owner_sign.c pkcs11.c pkcs11_codes.c pkcs11_slots.c probe.c probe_report.c probe_trace.c provision.c release.c
                              release_ops_host.c release_ops_token.c request.c rotation.c serve.c sessions.c softhsm.c token_pkey.c token_query.c
                              vault.c waiver.c watchdog.c
                              consent.c consent_command.c counts.c parcel.c parts.c transfer.c transfer_request.c
                              approval_verify.c tpm_check.c tpm_files.c tpm_quote.c tpm_update.c)
# The headers of pkcs11 and libp11 are system headers to us.
target_include_directories(enf_tokend SYSTEM PUBLIC ${P11KIT_INCLUDE_DIRS} ${P11_INCLUDE_DIRS})
target_link_libraries(enf_tokend PUBLIC enf_token enf_chain_parse enf_tpm2_wire enf_ledger enf_net enf_walk enf_crypto enf_proto enf_base
                                        PkgConfig::P11 PkgConfig::P11KIT PkgConfig::JANSSON ${CMAKE_DL_LIBS})

add_executable(enfilade-tokend tokend.c)
target_link_libraries(enfilade-tokend PRIVATE enf_tokend)
add_dependencies(enfilade-tokend enfilade-tpm-list)
install(TARGETS enfilade-tokend RUNTIME DESTINATION sbin)
# systemd and sysusers look below /usr/local, too.
install(FILES ${CMAKE_SOURCE_DIR}/deploy/systemd/enfilade-node.service ${CMAKE_SOURCE_DIR}/deploy/systemd/enfilade-tokend.service
              ${CMAKE_SOURCE_DIR}/deploy/systemd/enfilade-renew.service ${CMAKE_SOURCE_DIR}/deploy/systemd/enfilade-renew.timer
              ${CMAKE_SOURCE_DIR}/deploy/systemd/enfilade-join.service ${CMAKE_SOURCE_DIR}/deploy/systemd/enfilade-signer.service
              ${CMAKE_SOURCE_DIR}/deploy/systemd/enfilade-backup.service ${CMAKE_SOURCE_DIR}/deploy/systemd/enfilade-backup.timer
        DESTINATION lib/systemd/system)
install(FILES ${CMAKE_SOURCE_DIR}/deploy/systemd/enfilade.conf DESTINATION lib/sysusers.d)
