# Secrets by name.
enf_test(names.commands PYTHON commands_test.py LABELS integration quick TIMEOUT 300)
enf_test(names.races PYTHON races_test.py TIMEOUT 600)
enf_test(names.undo PYTHON undo_test.py TIMEOUT 300)
enf_test(names.large PYTHON large_test.py TIMEOUT 300)
enf_test(names.substitution PYTHON substitution_test.py LABELS integration quick TIMEOUT 180)
if(NOT SANITIZE)
  enf_test(names.workload PYTHON workload_test.py TIMEOUT 180 ENV ${LIBRARY})
endif()
