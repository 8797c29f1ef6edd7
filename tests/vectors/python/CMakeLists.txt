# The independent Python implementation checks the C one: vectors in both directions, verdicts on the same questions, and a self-test.
set(VECTORS ${CMAKE_SOURCE_DIR}/tests/vectors/own)
add_executable(judge judge.c)
target_link_libraries(judge PRIVATE enf_admission enf_ledger)
enf_test(vectors.python.check_c PYTHON enfilade-ref ARGS vectors check ${VECTORS} --maker c UNSANITIZED LABELS unit vectors)
enf_test(vectors.python.check_own PYTHON enfilade-ref ARGS vectors check ${VECTORS} --maker python UNSANITIZED LABELS unit vectors)
enf_test(vectors.python.cross PYTHON crosstest.py ARGS $<TARGET_FILE:judge> LABELS unit vectors slow)
enf_test(vectors.python.selftest PYTHON selftest.py UNSANITIZED LABELS unit vectors slow)
