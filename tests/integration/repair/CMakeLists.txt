enf_test(repair.command PYTHON command_test.py UNSANITIZED TIMEOUT 300)
enf_test(repair.rules PYTHON rules_test.py TIMEOUT 300)
enf_test(repair.named PYTHON named_test.py TIMEOUT 300)
enf_test(repair.kills PYTHON kills_test.py TIMEOUT 400)
enf_test(repair.every_node PYTHON every_node_test.py UNSANITIZED TIMEOUT 900)
foreach(release 0.1 0.2)
  enf_test(repair.released.${release} PYTHON released_test.py UNSANITIZED ARGS ${PROJECT_SOURCE_DIR}/tests/vectors/released/${release}.tar.xz
           TIMEOUT 1200 ENV ENFILADE_LONG=${LONG} PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
