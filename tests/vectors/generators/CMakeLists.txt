add_library(enf_vectors STATIC vectors.c vectors_crypto.c vectors_ledger.c vectors_walk.c)
target_link_libraries(enf_vectors PUBLIC enf_ledger enf_walk PkgConfig::JANSSON)
add_executable(make_vectors make_vectors.c)
target_link_libraries(make_vectors PRIVATE enf_vectors)
# The vectors in the tree are those that this code writes.
add_test(NAME vectors.fresh COMMAND make_vectors --check ${CMAKE_SOURCE_DIR}/tests/vectors/own)
set_tests_properties(vectors.fresh PROPERTIES LABELS "unit;vectors")

# Releases per second of a SoftHSM tokend; run by hand: token_bench build/node/token/enfilade-tokend
add_executable(token_bench ../../bench/token_bench.c ../lib/token_world.c)
target_link_libraries(token_bench PRIVATE enf_token enf_walk)
# Appends per second to a node's own log; run by hand likewise.
add_executable(append_bench ../../bench/append_bench.c ../lib/token_world.c)
target_link_libraries(append_bench PRIVATE enf_node_log enf_token enf_walk PkgConfig::UV)

# What a GRANT and a receipt weigh, against their limits; and receipts for other implementations to judge (strangers.go).
add_executable(receipts receipts.c)
target_link_libraries(receipts PRIVATE enf_ledger)
add_test(NAME ledger.sizes COMMAND receipts sizes)
set_tests_properties(ledger.sizes PROPERTIES LABELS "unit;slow")
