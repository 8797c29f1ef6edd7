# enf_node: everything of a node but its main; enfilade-node: the program.
if(NOT SANITIZE) # leave out the functions that a program never calls
  add_link_options(LINKER:--gc-sections)
endif()
add_subdirectory(token)
add_subdirectory(tokend)
add_subdirectory(tpm_list)
add_subdirectory(gossip)
add_subdirectory(store)
add_subdirectory(ledger)
add_subdirectory(replication/carrier)
add_library(enf_node STATIC clock_reset.c startup_wait.c opening.c state_report.c server.c spare_workers.c stopping.c
                            base/config.c base/leaf.c base/membership.c base/node.c base/past_peers.c base/state_file.c base/backup_state.c base/refusals.c
                            base/signing_keys.c base/tpm_feed.c)
target_link_libraries(enf_node PUBLIC enf_carrier enf_gossip enf_http enf_node_log enf_store enf_token enf_admission enf_dial enf_ledger enf_net
                                      enf_collateral enf_crypto enf_proto enf_base)
add_executable(enfilade-node main.c)
target_link_libraries(enfilade-node PRIVATE enf_node)
foreach(room approvals witness collateral coordination documents payloads sync release repair replication operator metrics)
  add_subdirectory(${room})
endforeach()
install(TARGETS enfilade-node RUNTIME DESTINATION sbin)
