foreach(name access admit admit_fleet adopt capacity conditions defaults drift drop emergency everyday guard in_force keys many_roots members old_copy prompts rivals signing unseen weakening)
  enf_test(changes.${name} PYTHON ${name}_test.py TIMEOUT 600)
endforeach()
set_property(TEST changes.everyday changes.in_force changes.unseen APPEND PROPERTY LABELS quick)
enf_test(changes.add PYTHON add_test.py TIMEOUT 1800 ENV ENFILADE_LONG=${LONG})
enf_test(changes.deltas PYTHON deltas_test.py TIMEOUT 600 ENV COUNT_BYTES=$<TARGET_FILE:count_bytes>)
enf_test(changes.finished PYTHON finished_test.py TIMEOUT 600 ENV COUNT_BYTES=$<TARGET_FILE:count_bytes>)
enf_test(changes.fleet PYTHON fleet_test.py TIMEOUT 3600 ENV ENFILADE_LONG=${LONG} COUNT_BYTES=$<TARGET_FILE:count_bytes>)
enf_test(changes.own_pcrs PYTHON own_pcrs_test.py TIMEOUT 600)
enf_test(changes.alone PYTHON alone_test.py TIMEOUT 900)
enf_test(changes.drafts PYTHON drafts_test.py TIMEOUT 600 ENV ${SHIFT})
enf_test(changes.stuck_roots PYTHON stuck_roots_test.py TIMEOUT 1800) # may have to build release 0.3
enf_test(changes.guard_upgrade PYTHON guard_upgrade_test.py TIMEOUT 1800)
enf_test(changes.many_policies PYTHON many_policies_test.py TIMEOUT 1800 ENV COUNT_BYTES=$<TARGET_FILE:count_bytes>)
if(LONG)
  enf_test(changes.many_policies.full PYTHON many_policies_test.py TIMEOUT 3600 ENV ENFILADE_FULL_SIZE=1 COUNT_BYTES=$<TARGET_FILE:count_bytes>)
endif()
enf_test(changes.large_network PYTHON large_network_test.py TIMEOUT 3600 ENV ENFILADE_LONG=${LONG} COUNT_BYTES=$<TARGET_FILE:count_bytes>)
enf_test(changes.large_policies PYTHON large_policies_test.py TIMEOUT 1800)
enf_test(changes.large_mixed PYTHON large_mixed_test.py TIMEOUT 1800) # may have to build release 0.8
enf_test(changes.lift_all PYTHON lift_all_test.py TIMEOUT 300)
enf_test(changes.away PYTHON away_test.py ARGS Away TIMEOUT 1800 ENV ENFILADE_LONG=${LONG} ${SHIFT})
enf_test(changes.away.restore PYTHON away_test.py ARGS AwayDuringRestore TIMEOUT 600 ENV ${SHIFT})
enf_test(changes.old_program PYTHON old_program_test.py TIMEOUT 3600 ENV ENFILADE_LONG=${LONG}) # may have to build release 0.5
enf_test(changes.refused PYTHON refused_test.py TIMEOUT 1800 ENV ${SHIFT}) # and release 0.4
enf_test(changes.status_keys PYTHON status_keys_test.py TIMEOUT 1800) # may have to build release 0.6
