# What replication costs: counts as a test, times by `figures`.
add_executable(mesh_counts counts_test.c)
target_link_libraries(mesh_counts PRIVATE enf_test_mesh PkgConfig::CMOCKA)
target_link_options(mesh_counts PRIVATE
                    LINKER:--wrap=crypto_sign_ed25519_verify_detached,--wrap=mdb_txn_commit,--wrap=segment_read_under)
add_test(NAME mesh.counts COMMAND mesh_counts WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(mesh.counts PROPERTIES LABELS unit)
