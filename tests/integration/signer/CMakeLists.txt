enf_test(signer.service PYTHON service_test.py TIMEOUT 300)
enf_test(signer.full_disk PYTHON full_disk_test.py LABELS integration TIMEOUT 300)
enf_test(signer.owners PYTHON owners_test.py LABELS integration TIMEOUT 300)
enf_test(signer.takeover PYTHON takeover_test.py LABELS integration TIMEOUT 400 ENV ${SHIFT})
enf_test(signer.apply PYTHON apply_test.py LABELS integration TIMEOUT 900
         ENV ENFILADE_INTERRUPT=$<TARGET_FILE:interrupt> ENFILADE_LONG=${LONG})
