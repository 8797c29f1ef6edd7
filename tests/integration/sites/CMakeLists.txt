enf_test(sites.links PYTHON links_test.py ARGS Links.test_missing TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(sites.links.signer PYTHON links_test.py ARGS Links.test_signer_cut_off TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
foreach(count RANGE 4 7)
  enf_test(sites.links.random.${count} PYTHON links_test.py ARGS Links.test_random ENV ENFILADE_NODES=${count} TIMEOUT 1800
           PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
enf_test(sites.workload PYTHON workload_test.py TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(sites.alone.nat PYTHON alone_test.py ARGS Sites.test_setup_behind_nat TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(sites.alone.mistyped PYTHON alone_test.py ARGS Sites.test_mistyped_name TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(sites.alone.other_host PYTHON alone_test.py ARGS Sites.test_name_of_another_host TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(sites.alone.wrong_host PYTHON alone_test.py ARGS Sites.test_join_on_the_wrong_host TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(sites.alone PYTHON alone_test.py ARGS Sites.test_page TIMEOUT 1800 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(sites.other_system COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/other_system UNSANITIZED LABELS machine release TIMEOUT 7200
         PROPERTIES COST 1000 SKIP_RETURN_CODE 77)
