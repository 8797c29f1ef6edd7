# Benchmarks are run by hand (see README.md). These tests check the table's arithmetic, and that each benchmark runs and prints
# figures. No test compares a time with a limit. bench.counts compares round trips, quotes and PKCS#11 calls with theirs.
add_executable(evidence_bench evidence_bench.c)
target_link_libraries(evidence_bench PRIVATE enf_evidence_file -Wl,--wrap=EVP_DigestVerify,--wrap=EVP_PKEY_verify)
enf_test(bench.evidence PYTHON evidence_bench.py ARGS $<TARGET_FILE:evidence_bench> UNSANITIZED LABELS bench
         PROPERTIES SKIP_RETURN_CODE 77)
add_executable(token_bench token_bench.c ../lib/token_world.c)
target_link_libraries(token_bench PRIVATE enf_token enf_walk)
add_executable(append_bench append_bench.c ../lib/token_world.c)
target_link_libraries(append_bench PRIVATE enf_node_log enf_token enf_walk PkgConfig::UV)
add_subdirectory(subjects)
if(SANITIZE)
  return()
endif()

add_executable(day_bench day_bench.c)
target_link_libraries(day_bench PRIVATE enf_node)
enf_test(bench.day COMMAND day_bench ARGS 1 LABELS bench ENV TMPDIR=/dev/shm)
enf_test(bench.table PYTHON table_test.py LABELS bench quick)
enf_test(bench.counts COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lab/run ARGS --only counts --check LABELS bench TIMEOUT 600 ENV TMPDIR=/dev/shm
         PROPERTIES SKIP_RETURN_CODE 77)
enf_test(bench.many COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lab/run ARGS --only many --check LABELS bench TIMEOUT 600 ENV TMPDIR=/dev/shm
         PROPERTIES SKIP_RETURN_CODE 77)
enf_test(bench.links PYTHON lab/links_test.py LABELS bench PROPERTIES SKIP_RETURN_CODE 77)
enf_test(bench.scenario PYTHON scenario ARGS --form small LABELS bench)
enf_test(bench.guests PYTHON guests_bench.py ARGS --visits 10 --rounds 1 LABELS bench ENV ${TEST_BIN} ${SHIFT})
enf_test(bench.pods PYTHON pods_bench.py ARGS --old none --pods 4 --restarting 2 --secrets 2 --rounds 1 --guests 4 --addresses 1 LABELS bench
         TIMEOUT 600 ENV METER=$<TARGET_FILE:pkcs11_meter>)
enf_test(bench.texts PYTHON texts_bench.py ARGS --rounds 1 --seconds 0.5 LABELS bench TIMEOUT 300)
if(TARGET enfilade-bridge AND LONG)
  enf_test(bench.bridge PYTHON bridge_bench.py LABELS bench)
  enf_test(bench.company PYTHON company_bench.py ARGS --scale 0.1 --rounds 1 LABELS bench TIMEOUT 3600 ENV ${SHIFT})
endif()
enf_test(bench.follow PYTHON follow_bench.py ARGS --entries $<IF:$<BOOL:${LONG}>,100000,1000> --rounds 1 LABELS bench TIMEOUT 900
         ENV COUNT_BYTES=$<TARGET_FILE:count_bytes>)
enf_test(bench.reseal PYTHON reseal_bench.py ARGS --envelopes $<IF:$<BOOL:${LONG}>,2000,3> LABELS bench ENV ${SHIFT})
enf_test(bench.repair PYTHON repair_bench.py ARGS --envelopes $<IF:$<BOOL:${LONG}>,1000,3> LABELS bench TIMEOUT 900)
if(LONG)
  enf_test(bench.deadlines PYTHON deadlines_bench.py ARGS --rounds 1 LABELS bench TIMEOUT 600 ENV ${LIBRARY})
  enf_test(bench.store PYTHON store_bench.py ARGS --secrets 50 --entries 10 LABELS bench TIMEOUT 900)
  enf_test(bench.runs PYTHON confirm_bench ARGS --nodes 4 --rates 5 --seconds 2 --walks 1 --faults dead,slow --fault-rate 5
           LABELS bench integration TIMEOUT 900)
  enf_test(bench.lab COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lab/run ARGS --only distances hsms quotes crowd many-times --small --rounds 1
           --workloads 5 LABELS bench TIMEOUT 1200 PROPERTIES SKIP_RETURN_CODE 77)
  foreach(subject opens visits replication devices envelopes publishing ledgers proofs concurrency)
    enf_test(bench.small.${subject} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run LABELS bench PROPERTIES RESOURCE_LOCK packages
             ARGS --only ${subject} --form small --rounds 1 --bin ${CMAKE_BINARY_DIR}/bin --results ${CMAKE_CURRENT_BINARY_DIR}/small)
  endforeach()
endif()
