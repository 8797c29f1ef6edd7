enf_test(setup.setup PYTHON setup_test.py TIMEOUT 400 PROPERTIES SKIP_RETURN_CODE 77)
foreach(drill dead_node restored_server revocation_in_a_partition two_operators kill_during_apply lost_signer a_year)
  enf_test(setup.drills.${drill} PYTHON drills_test.py ARGS Drills.test_${drill} TIMEOUT 1800 ENV ENFILADE_LONG=${LONG}
           PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
