file(GLOB files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_test.py)
list(REMOVE_ITEM files kubelet_test.py confidential_containers_test.py)

# All pages use the same commands, so one of them is sanitized. The tests in ../evidence and ../jwt sanitize each verifier.
enf_test(platforms.confidential_containers PYTHON confidential_containers_test.py TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
foreach(file ${files})
  string(REPLACE _test.py "" name ${file})
  enf_test(platforms.${name} PYTHON ${file} UNSANITIZED TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
if(LONG)
  enf_test(platforms.kubelet PYTHON kubelet_test.py UNSANITIZED LABELS machine TIMEOUT 3600 PROPERTIES SKIP_RETURN_CODE 77)
endif()
