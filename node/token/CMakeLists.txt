# enf_token: the node's side of tokend.
add_library(enf_token STATIC ask.c ids.c)
target_link_libraries(enf_token PUBLIC enf_proto enf_crypto enf_base PkgConfig::UV)

# enf_tokend: what enfilade-tokend is made of, the only code that loads a PKCS#11 module.
add_library(enf_tokend STATIC ../tokend/waiver.c ../tokend/canary.c ../tokend/owner_key.c ../tokend/config.c ../tokend/door.c ../tokend/init.c ../tokend/keys.c ../tokend/leaf.c ../tokend/provision.c ../tokend/master.c ../tokend/pin.c
                              ../tokend/pkcs11.c ../tokend/probe.c ../tokend/probe_report.c ../tokend/release.c ../tokend/request.c ../tokend/serve.c ../tokend/token_pkey.c
                              ../tokend/pkcs11_slots.c ../tokend/softhsm.c ../tokend/release_ops_host.c ../tokend/release_ops_token.c ../tokend/vault.c)
# The headers of pkcs11 and libp11 are system headers to us.
target_include_directories(enf_tokend SYSTEM PUBLIC ${P11KIT_INCLUDE_DIRS} ${P11_INCLUDE_DIRS})
target_link_libraries(enf_tokend PUBLIC enf_token enf_admission enf_documents enf_ledger enf_net enf_walk enf_crypto enf_proto enf_base
                                        PkgConfig::P11 PkgConfig::P11KIT PkgConfig::JANSSON ${CMAKE_DL_LIBS})

add_executable(enfilade-tokend ../tokend/tokend.c)
target_link_libraries(enfilade-tokend PRIVATE enf_tokend)
install(TARGETS enfilade-tokend RUNTIME DESTINATION sbin)
# systemd and sysusers look below /usr/local, too.
install(FILES ${CMAKE_SOURCE_DIR}/deploy/systemd/enfilade-node.service ${CMAKE_SOURCE_DIR}/deploy/systemd/enfilade-tokend.service
              ${CMAKE_SOURCE_DIR}/deploy/systemd/enfilade-renew.service ${CMAKE_SOURCE_DIR}/deploy/systemd/enfilade-renew.timer
        DESTINATION lib/systemd/system)
install(FILES ${CMAKE_SOURCE_DIR}/deploy/systemd/enfilade.conf DESTINATION lib/sysusers.d)
