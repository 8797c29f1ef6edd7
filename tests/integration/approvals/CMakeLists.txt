enf_test(approvals.approvals PYTHON approvals_test.py TIMEOUT 600 ENV ${SHIFT} ${LIBRARY})
enf_test(approvals.links PYTHON links_test.py TIMEOUT 600 ENV ${SHIFT})
enf_test(approvals.connected PYTHON connected_test.py TIMEOUT 300)
enf_test(approvals.obsolete PYTHON obsolete_test.py TIMEOUT 600)
enf_test(approvals.endings PYTHON endings_test.py ARGS Endings TIMEOUT 900 ENV ${SHIFT})
enf_test(approvals.endings.revoked PYTHON endings_test.py ARGS Revoked TIMEOUT 300 ENV ${SHIFT})
enf_test(approvals.endings.earlier PYTHON endings_test.py ARGS Earlier EarlierReader TIMEOUT 1800 ENV ${SHIFT}) # may have to build release 0.9
enf_test(approvals.watch PYTHON watch_test.py TIMEOUT 600)
enf_test(approvals.question PYTHON question_test.py TIMEOUT 600 ENV ${SHIFT})
enf_test(approvals.places PYTHON places_test.py TIMEOUT 300 ENV ${SHIFT})
enf_test(approvals.seeded PYTHON seeded_test.py TIMEOUT 300 ENV ${SHIFT})
enf_test(approvals.retry PYTHON retry_test.py TIMEOUT 300 ENV ${SHIFT} ${MODULE} PROPERTIES SKIP_RETURN_CODE 77)
if(BUILDS)
  enf_test(approvals.watch.mutants PYTHON watch_test.py ARGS -k step_1 UNSANITIZED TIMEOUT 600
           ENV ENFILADE_BUILDS=${BUILDS} ENFILADE_BIN=${BUILDS}/mutants/bin ENFILADE_MUTANT=AUDITOR_ANSWERS)
  enf_test(approvals.approvals.mutants PYTHON approvals_test.py ARGS --mutants UNSANITIZED TIMEOUT 600
           ENV ENFILADE_BUILDS=${BUILDS} ENFILADE_BIN=${BUILDS}/mutants/bin ${SHIFT} ${LIBRARY})
endif()
enf_test(approvals.approvals.quick PYTHON approvals_test.py LABELS integration quick excerpt TIMEOUT 300 ENV ${SHIFT} ${LIBRARY}
         ARGS --key-files-only two_people_approve one_says_no restart a_watcher_is_told a_release_train another_session forged_signature)
enf_test(approvals.first_command PYTHON first_command_test.py TIMEOUT 300)
enf_test(approvals.break_glass PYTHON break_glass_test.py ARGS BreakGlass TIMEOUT 600 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(approvals.break_glass.successors PYTHON break_glass_test.py ARGS Successors TIMEOUT 600 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(approvals.by_name PYTHON by_name_test.py TIMEOUT 300)
