foreach(name inventory large_inventory vouched)
  enf_test(devices.${name} PYTHON ${name}_test.py TIMEOUT 900 ENV ${SHIFT})
endforeach()
enf_test(devices.certificate PYTHON certificate_test.py TIMEOUT 180 ENV ${SHIFT})
enf_test(devices.revoked PYTHON revoked_test.py TIMEOUT 180 ENV ${SHIFT})
enf_test(devices.fleet PYTHON fleet_test.py ARGS Fleet Fitted TIMEOUT 900)
enf_test(devices.fleet.old_node PYTHON fleet_test.py ARGS OldNode TIMEOUT 1800) # may have to build release 0.10
