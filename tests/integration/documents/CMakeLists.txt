enf_test(documents.secret_ids PYTHON secret_ids_test.py LABELS integration quick TIMEOUT 180)
if(SANITIZE)
  enf_test(documents.documents PYTHON documents_test.py TIMEOUT 900) # without the case that preloads a library
  enf_test(documents.signing_keys PYTHON signing_keys_test.py LABELS integration TIMEOUT 300) # the same
  return()
endif()
enf_test(documents.documents PYTHON documents_test.py TIMEOUT 900 ENV ENFILADE_AHEAD_LIBRARY=$<TARGET_FILE:ahead>)
enf_test(documents.distribution PYTHON distribution_test.py TIMEOUT 360 ENV ${SHIFT})
enf_test(documents.expiry PYTHON expiry_test.py TIMEOUT 360 ENV ${SHIFT})
enf_test(documents.renew PYTHON renew_test.py LABELS integration quick TIMEOUT 180 ENV ${SHIFT})
enf_test(documents.renewal PYTHON renewal_test.py TIMEOUT 180 ENV ${SHIFT})
enf_test(documents.signing_keys PYTHON signing_keys_test.py LABELS integration TIMEOUT 300 ENV ${SHIFT})
enf_test(documents.year PYTHON year_test.py TIMEOUT 1800 ENV ${SHIFT} PROPERTIES COST 700)

# A node that accepts made-up collateral, so that the test can import thousands of items.
add_executable(vendor_node fake_endorse.c $<TARGET_OBJECTS:enfilade-node>)
target_link_libraries(vendor_node PRIVATE enf_node)
target_link_options(vendor_node PRIVATE LINKER:--wrap=evidence_endorse)
set_target_properties(vendor_node PROPERTIES OUTPUT_NAME enfilade-node RUNTIME_OUTPUT_DIRECTORY vendor)
enf_test(documents.collateral PYTHON collateral_test.py TIMEOUT 180 ENV ${SHIFT} ENFILADE_VENDOR=$<TARGET_FILE_DIR:vendor_node>)
