enf_test(load.concurrent_opens PYTHON concurrent_opens_test.py LABELS integration threads TIMEOUT 400)
enf_test(load.pods PYTHON pods_test.py UNSANITIZED TIMEOUT 900 ENV METER=$<TARGET_FILE:pkcs11_meter>)
enf_test(load.overload PYTHON overload_test.py TIMEOUT 600 ENV ${SHIFT} ${FAILIO})
enf_test(load.many_envelopes PYTHON many_envelopes_test.py UNSANITIZED ARGS $<IF:$<BOOL:${LONG}>,100000,1100> $<IF:$<BOOL:${LONG}>,200,70>
         TIMEOUT 1800 ENV ${SHIFT})
enf_test(load.many_envelopes_commands PYTHON many_envelopes_commands_test.py UNSANITIZED TIMEOUT 1800 ENV ${SHIFT})
enf_test(load.owner_quota PYTHON owner_quota_test.py UNSANITIZED TIMEOUT 1800 ENV ${SHIFT})
enf_test(load.visit_costs PYTHON visit_costs_test.py UNSANITIZED TIMEOUT 600)
enf_test(load.open_costs PYTHON open_costs_test.py TIMEOUT 600
         ENV ${SHIFT} ENFILADE_TALLY_LIBRARY=$<TARGET_FILE:count_handshakes> ENFILADE_WALKER=$<TARGET_FILE:warm_walks>)
enf_test(load.many_replicas PYTHON many_replicas_test.py UNSANITIZED TIMEOUT 900
         ENV ${SHIFT} COUNT_BYTES=$<TARGET_FILE:count_bytes> METER=$<TARGET_FILE:pkcs11_meter> STOP=$<TARGET_FILE:stop_clock>)
if(LONG) # takes an hour
  enf_test(load.soak PYTHON soak_test.py UNSANITIZED TIMEOUT 5400)
endif()
