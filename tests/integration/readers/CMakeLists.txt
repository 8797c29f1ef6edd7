enf_test(readers.seeded PYTHON seeded_test.py TIMEOUT 900 ENV ENFILADE_STEPS=$<IF:$<BOOL:${LONG}>,150,30> PROPERTIES SKIP_RETURN_CODE 77)
foreach(case job_beside_hosts put_takes_from_hosts own_secrets_close own_secrets_for_some pattern_without_tpm last_reader)
  enf_test(readers.fixed.${case} PYTHON fixed_test.py ARGS Fixed.test_${case} TIMEOUT 300 PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
