enf_test(boot.node_startup PYTHON node_startup_test.py TIMEOUT 180 ENV ${SHIFT}
         PROPERTIES SKIP_RETURN_CODE 77) # skipped where no network namespace can be created
foreach(name agent disks host)
  enf_test(boot.${name} PYTHON ${name}_test.py TIMEOUT 600 ENV ${SHIFT})
endforeach()
enf_test(boot.uefi PYTHON uefi_test.py UNSANITIZED LABELS machine release TIMEOUT 1800 PROPERTIES SKIP_RETURN_CODE 77)
if(LONG)
  enf_test(boot.recipe PYTHON recipe_test.py UNSANITIZED LABELS machine TIMEOUT 600)
  foreach(name machine systemd fleet phases grub)
    enf_test(boot.${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ARGS ${name} UNSANITIZED LABELS machine TIMEOUT 3600 ENV ${SHIFT})
  endforeach()
endif()
