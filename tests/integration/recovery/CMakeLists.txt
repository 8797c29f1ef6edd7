# Recovery keys, and the procedures of the manual's page on emergencies.
enf_test(recovery.commands PYTHON commands_test.py TIMEOUT 400)
foreach(drill lost_region lost_stage all_nodes_lost departed_owner stolen_status_key forged_status)
  enf_test(recovery.disasters.${drill} PYTHON disasters_test.py ARGS Disasters.test_${drill} TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
enf_test(recovery.all_hosts PYTHON all_hosts_test.py TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(recovery.backups PYTHON backups_test.py TIMEOUT 1200 ENV ${SHIFT} ${LIBRARY})
enf_test(recovery.damage PYTHON damage_test.py TIMEOUT 900 ENV ${SHIFT} ${LIBRARY})
enf_test(recovery.restores PYTHON restores_test.py TIMEOUT 900 ENV ${SHIFT})
