foreach(name found nodes enroll fleet ansible)
  enf_test(joining.${name} PYTHON ${name}_test.py TIMEOUT 600)
endforeach()
