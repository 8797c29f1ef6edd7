enf_test(life.random PYTHON random_test.py TIMEOUT 900 ENV ENFILADE_STEPS=12 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(life.random.full PYTHON random_test.py UNSANITIZED TIMEOUT 3600 ENV ENFILADE_STEPS=$<IF:$<BOOL:${LONG}>,100,35>
         PROPERTIES SKIP_RETURN_CODE 77)
foreach(list last_signature later_node opposite_change waiting_replacement given_up dropped_workload lifted_halt cancelled lost new_server
        rebuilt_machine one_node_refuses last_workload fit_is_done node_given_back fit_during_replacement
        copied_key other_kernel other_rules replaced_approver removed_version withdrawn_version rolled_back older_stages two_regions fleet
        hidden_loses_spare ended_prefix)
  enf_test(life.fixed.${list} PYTHON fixed_test.py ARGS ${list} TIMEOUT 600 PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
