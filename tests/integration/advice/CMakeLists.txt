foreach(case new_node_is_lost new_node_is_revoked new_node_is_unreachable new_node_never_starts new_node_is_reset shares_return another_successor
        old_node_dies other_changes older_version older_version_in_emergencies older_version_of_a_removed_policy restored_version halts
        urgent_change old_node_reboots old_node_returns no_share_can_move puts_before_the_first_step)
  enf_test(advice.replacement.${case} PYTHON replacement_test.py ARGS Replacement.test_${case} TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
foreach(case lost_change leaver_signs_last new_server same_person nothing_to_add a_week input)
  enf_test(advice.apart.${case} PYTHON apart_test.py ARGS Apart.test_${case} TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
foreach(case services revoked_nodes removed_node backups expiry clock)
  enf_test(advice.hosts.${case} PYTHON hosts_test.py ARGS Hosts.test_${case} TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
foreach(case workloads secrets members operators approvers new_owners)
  enf_test(advice.people.${case} PYTHON people_test.py ARGS People.test_${case} TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
enf_test(advice.hosts.dates PYTHON hosts_test.py ARGS Upgraded TIMEOUT 1800 PROPERTIES SKIP_RETURN_CODE 77) # may have to build release 0.6
foreach(case finished given_up old_signer_service) # may have to build release 0.8
  enf_test(advice.upgrade.${case} PYTHON upgrade_test.py ARGS Upgrade.test_${case} TIMEOUT 1800 PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
enf_test(advice.messages PYTHON messages_test.py TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(advice.outdated PYTHON outdated_test.py TIMEOUT 600)
enf_test(advice.follower PYTHON follower_test.py)
set_property(TEST advice.follower APPEND PROPERTY LABELS quick)
enf_test(advice.names PYTHON names_test.py)
set_property(TEST advice.names APPEND PROPERTY LABELS quick)
