foreach(name steps connected token)
  enf_test(rotation.${name} PYTHON ${name}_test.py TIMEOUT 600)
endforeach()
