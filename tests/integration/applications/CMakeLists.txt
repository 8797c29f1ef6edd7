enf_test(applications.same_owner PYTHON second_test.py ARGS SameOwner TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(applications.further_policy PYTHON second_test.py ARGS FurtherPolicy TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(applications.enrolled PYTHON second_test.py ARGS Enrolled TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(applications.weaker PYTHON second_test.py ARGS Weaker TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(applications.random PYTHON random_test.py TIMEOUT 900 ENV ENFILADE_STEPS=20 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(applications.random.full PYTHON random_test.py TIMEOUT 7200 ENV ENFILADE_STEPS=200 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(applications.upgrade PYTHON upgrade_test.py TIMEOUT 1800 PROPERTIES SKIP_RETURN_CODE 77) # may have to build release 0.7
