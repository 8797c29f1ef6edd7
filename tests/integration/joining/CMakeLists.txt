foreach(name found nodes enroll fleet)
  enf_test(joining.${name} PYTHON ${name}_test.py TIMEOUT 600)
endforeach()
if(NOT SANITIZE) # the other tests run the same commands
  enf_test(joining.ansible PYTHON ansible_test.py TIMEOUT 900)
endif()
