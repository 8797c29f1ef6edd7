# The independent implementations in tests/vectors, against real nodes and their logs.
enf_test(interop.strangers PYTHON strangers_test.py UNSANITIZED TIMEOUT 1800)
enf_test(interop.python_walk PYTHON python_walk_test.py TIMEOUT 600)
enf_test(interop.receipts PYTHON receipts_test.py TIMEOUT 900 ENV ENFILADE_RECEIPTS=$<TARGET_FILE:receipts>)
enf_test(interop.protocol_page PYTHON protocol_page_test.py UNSANITIZED TIMEOUT 60)
enf_test(interop.reference_client PYTHON reference_client_test.py)
enf_test(interop.reference_team PYTHON reference_team_test.py UNSANITIZED TIMEOUT 600)
