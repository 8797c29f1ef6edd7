enf_test(tpm_check.host.joined PYTHON host_test.py ARGS Joined TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(tpm_check.host.reported PYTHON host_test.py ARGS Reported TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(tpm_check.host.upgraded PYTHON host_test.py ARGS Upgraded TIMEOUT 1800 PROPERTIES SKIP_RETURN_CODE 77) # may have to build release 0.9
enf_test(tpm_check.advice.damaged PYTHON advice_test.py ARGS Advice.test_damaged_lists TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(tpm_check.advice.old_node PYTHON advice_test.py ARGS Advice.test_old_nodes_beside_new_tokends TIMEOUT 1800 # may have to build release 0.9
         PROPERTIES SKIP_RETURN_CODE 77)
enf_test(tpm_check.evidence PYTHON evidence_test.py TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(tpm_check.releases PYTHON releases_test.py TIMEOUT 7200) # may have to build all releases
