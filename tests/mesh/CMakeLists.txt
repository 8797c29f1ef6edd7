# What replication costs: counts as a test, times by `figures`.
add_executable(mesh_counts ../unit/mesh_counts_test.c)
target_link_libraries(mesh_counts PRIVATE enf_test_mesh PkgConfig::CMOCKA)
target_link_options(mesh_counts PRIVATE
                    LINKER:--wrap=crypto_sign_ed25519_verify_detached,--wrap=mdb_txn_commit,--wrap=segment_read_under
                    LINKER:--wrap=mirror_prove)
add_test(NAME mesh.counts COMMAND mesh_counts WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_executable(mesh_carrier ../unit/mesh_carrier_test.c)
target_link_libraries(mesh_carrier PRIVATE enf_test_carrier PkgConfig::CMOCKA)
target_link_options(mesh_carrier PRIVATE LINKER:--wrap=nng_aio_alloc,--wrap=nng_stream_recv,--wrap=getsockname)
add_test(NAME mesh.carrier COMMAND mesh_carrier WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(mesh.counts mesh.carrier PROPERTIES LABELS unit)
