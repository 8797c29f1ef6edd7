# Recovery keys, and the procedures of the manual's page on emergencies.
enf_test(recovery.commands PYTHON commands_test.py TIMEOUT 400)
if(NOT SANITIZE)
  foreach(drill lost_region lost_stage all_nodes_lost departed_owner)
    enf_test(drill.${drill} PYTHON disasters_test.py ARGS Disasters.test_${drill} TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
  endforeach()
  enf_test(drill.all_hosts_lost PYTHON all_hosts_test.py TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
  enf_test(recovery.backups PYTHON backups_test.py TIMEOUT 1200 ENV ${SHIFT} ${LIBRARY})
endif()
