enf_test(run.run PYTHON run_test.py TIMEOUT 600)
enf_test(run.processes PYTHON processes_test.py TIMEOUT 600 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(run.recipes PYTHON recipes_test.py TIMEOUT 600 PROPERTIES SKIP_RETURN_CODE 77)
