enf_test(keys.tokens PYTHON tokens_test.py)
enf_test(keys.walks PYTHON walks_test.py ENV ${TEST_BIN} ENFILADE_MODULE=$<TARGET_FILE:enfilade-pkcs11> ${LIBRARY})
enf_test(keys.module PYTHON module_test.py LABELS integration quick TIMEOUT 300 ENV ENFILADE_MODULE=$<TARGET_FILE:enfilade-pkcs11> ${LIBRARY})
