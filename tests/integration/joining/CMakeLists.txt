foreach(name found nodes enroll fleet)
  enf_test(joining.${name} PYTHON ${name}_test.py TIMEOUT 600)
endforeach()
