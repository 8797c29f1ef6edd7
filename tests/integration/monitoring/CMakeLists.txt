enf_test(monitoring.monitoring PYTHON monitoring_test.py TIMEOUT 900
         ENV ${SHIFT} ${FAILIO} ENFILADE_QUIRKS_MODULE=$<TARGET_FILE:pkcs11_quirks> ENFILADE_LONG=${LONG})
# The first steps, which are fast and need no promtool.
enf_test(monitoring.monitoring.quick PYTHON monitoring_test.py ARGS -k step_07_
         LABELS integration quick excerpt TIMEOUT 300 ENV ${SHIFT} ${FAILIO} ENFILADE_QUIRKS_MODULE=$<TARGET_FILE:pkcs11_quirks>)
