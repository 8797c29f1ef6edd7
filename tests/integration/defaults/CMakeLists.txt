foreach(name approvers backups commands documents enrol plan stricter values versions)
  enf_test(defaults.${name} PYTHON ${name}_test.py TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
