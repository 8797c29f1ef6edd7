# Benchmarks are run by hand (see README.md). These tests check the table's arithmetic, and that each benchmark runs and prints
# figures. No test compares a time with a limit. bench.counts compares round trips, quotes and PKCS#11 calls with theirs.
add_executable(evidence_bench evidence_bench.c)
target_link_libraries(evidence_bench PRIVATE enf_evidence_file -Wl,--wrap=EVP_DigestVerify,--wrap=EVP_PKEY_verify)
enf_test(bench.evidence PYTHON evidence_bench.py ARGS $<TARGET_FILE:evidence_bench> UNSANITIZED LABELS bench
         PROPERTIES SKIP_RETURN_CODE 77)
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
enf_test(bench.many COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lab/run ARGS --only many --small --check LABELS bench TIMEOUT 600 ENV TMPDIR=/dev/shm
         PROPERTIES SKIP_RETURN_CODE 77)
enf_test(bench.links PYTHON lab/links_test.py LABELS bench PROPERTIES SKIP_RETURN_CODE 77)
enf_test(bench.pods PYTHON pods_bench.py ARGS --old none --pods 4 --restarting 2 --secrets 2 --rounds 1 --guests 4 --addresses 1 LABELS bench
         TIMEOUT 600 ENV METER=$<TARGET_FILE:pkcs11_meter>)
enf_test(bench.applications PYTHON applications_bench.py ARGS --old none --prefixes 1 LABELS bench TIMEOUT 600)
enf_test(bench.versions PYTHON versions_bench.py ARGS --old none --prefixes 1 --versions 1 --rounds 1 LABELS bench TIMEOUT 600)
enf_test(bench.status PYTHON status_bench.py ARGS --prefixes 2 --secrets 2 --rounds 1 --limit inf LABELS bench TIMEOUT 600)
enf_test(bench.tpm_check PYTHON tpm_check_bench.py ARGS --rounds 1 --slices 4 --workloads LABELS bench TIMEOUT 1800) # may have to build the last release
if(LONG)
  enf_test(bench.deadlines PYTHON deadlines_bench.py ARGS --rounds 1 LABELS bench TIMEOUT 600 ENV ${LIBRARY})
  enf_test(bench.crowd PYTHON company_crowd.py ARGS --workloads 4 --secrets 2 --delay-ms 5 --warm-opens 1 LABELS bench TIMEOUT 600
           ENV METER=$<TARGET_FILE:pkcs11_meter>)
  enf_test(bench.runs PYTHON confirm_bench ARGS --nodes 4 --rates 5 --seconds 2 --walks 1 --faults dead,slow --fault-rate 5
           LABELS bench integration TIMEOUT 900)
  enf_test(bench.lab COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lab/run ARGS --only distances hsms quotes crowd many-times --small --rounds 1
           --workloads 5 LABELS bench TIMEOUT 1200 PROPERTIES SKIP_RETURN_CODE 77)
  foreach(subject opens interfaces features visits replication devices envelopes publishing ledgers reports proofs concurrency)
    enf_test(bench.small.${subject} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run LABELS bench PROPERTIES RESOURCE_LOCK packages
             ARGS --only ${subject} --form small --rounds 1 --bin ${CMAKE_BINARY_DIR}/bin --results ${CMAKE_CURRENT_BINARY_DIR}/small)
  endforeach()
endif()
