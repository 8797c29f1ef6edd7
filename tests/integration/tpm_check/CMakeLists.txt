enf_test(tpm_check.host.joined PYTHON host_test.py ARGS Joined TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(tpm_check.host.reported PYTHON host_test.py ARGS Reported TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(tpm_check.host.upgraded PYTHON host_test.py ARGS Upgraded TIMEOUT 1800 PROPERTIES SKIP_RETURN_CODE 77) # may have to build release 0.9
