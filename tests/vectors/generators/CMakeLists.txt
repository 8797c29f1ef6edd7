add_library(enf_vectors STATIC vectors.c vectors_crypto.c vectors_ledger.c vectors_walk.c)
target_link_libraries(enf_vectors PUBLIC enf_ledger enf_walk PkgConfig::JANSSON)
add_executable(make_vectors make_vectors.c)
target_link_libraries(make_vectors PRIVATE enf_vectors)
# The vectors in the tree are those that this code writes.
add_test(NAME vectors.fresh COMMAND ${MEASURE} $<TARGET_FILE:make_vectors> --check ${CMAKE_SOURCE_DIR}/tests/vectors/own)
set_tests_properties(vectors.fresh PROPERTIES LABELS "unit;vectors")

# Checks the sizes of a GRANT and a receipt against their limits, and writes receipts for other implementations to verify.
add_executable(receipts receipts.c)
target_link_libraries(receipts PRIVATE enf_ledger)
add_test(NAME ledger.sizes COMMAND ${MEASURE} $<TARGET_FILE:receipts> sizes)
set_tests_properties(ledger.sizes PROPERTIES LABELS "unit;slow")
