enf_test(monitoring.monitoring PYTHON monitoring_test.py TIMEOUT 900 PROPERTIES COST 150
         ENV ${SHIFT} ${FAILIO} ENFILADE_QUIRKS_MODULE=$<TARGET_FILE:pkcs11_quirks> ENFILADE_LONG=${LONG})
# The cases that are fast and need no promtool.
enf_test(monitoring.monitoring.quick PYTHON monitoring_test.py ARGS -k test_a_ -k test_b_ -k test_c_ -k test_e_ -k test_f_ -k test_j_
         LABELS integration quick TIMEOUT 300 ENV ${SHIFT} ${FAILIO} ENFILADE_QUIRKS_MODULE=$<TARGET_FILE:pkcs11_quirks>)
