enf_test(ledger.mirror PYTHON mirror_test.py LABELS integration threads TIMEOUT 900)
if(BUILDS) # needs the mutants that tests/run builds
  enf_test(ledger.fork PYTHON fork_test.py UNSANITIZED TIMEOUT 900 ENV ENFILADE_BUILDS=${BUILDS})
endif()
enf_test(ledger.firewall PYTHON firewall_test.py TIMEOUT 300)
enf_test(ledger.majority PYTHON majority_test.py TIMEOUT 600)
enf_test(ledger.slow_tokens PYTHON slow_tokens_test.py UNSANITIZED TIMEOUT 300)
enf_test(ledger.long_logs PYTHON long_logs_test.py UNSANITIZED TIMEOUT 900)
enf_test(ledger.prune PYTHON prune_test.py UNSANITIZED TIMEOUT 900 ENV ${SHIFT})
# These two need a real disk.
enf_test(ledger.storage_mirror PYTHON storage_mirror_test.py TIMEOUT 900 ENV ${FAILIO} TMPDIR=/tmp)
enf_test(ledger.durable PYTHON durable_test.py TIMEOUT 900 ENV ENFILADE_NOSYNC=$<TARGET_FILE:nosync> TMPDIR=/tmp)

# ledger.crash kills nodes under load 100 times, or 10,000 times with -DLONG=ON. ENFILADE_SEED repeats a run. The high COST starts it early.
if(LONG)
  enf_test(ledger.crash PYTHON crash_test.py TIMEOUT 14400 ENV ENFILADE_LONG=1 PROPERTIES COST 3000)
  enf_test(ledger.storage PYTHON storage_test.py TIMEOUT 900 ENV ${FAILIO} ENFILADE_LONG=1)
else()
  enf_test(ledger.crash PYTHON crash_test.py UNSANITIZED TIMEOUT 900)
  enf_test(ledger.storage PYTHON storage_test.py UNSANITIZED TIMEOUT 900 ENV ${FAILIO})
endif()
