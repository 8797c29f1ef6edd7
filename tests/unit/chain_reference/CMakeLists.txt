# Compares the chain generator and the nodes' checks with a brute-force reference in Python.
add_executable(choose choose.c)
target_link_libraries(choose PRIVATE enf_admission)
enf_test(unit.chain_reference PYTHON reference_test.py ARGS $<TARGET_FILE:choose> $<IF:$<BOOL:${LONG}>,10000,200> LABELS unit)
