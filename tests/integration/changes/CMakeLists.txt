foreach(name access adopt capacity defaults drift emergency guard keys many_roots members signing unseen)
  enf_test(changes.${name} PYTHON ${name}_test.py TIMEOUT 600)
endforeach()
if(NOT SANITIZE)
  enf_test(changes.alone PYTHON alone_test.py TIMEOUT 900)
  enf_test(changes.drafts PYTHON drafts_test.py TIMEOUT 600 ENV ${SHIFT})
  enf_test(changes.stuck_roots PYTHON stuck_roots_test.py TIMEOUT 1800) # may have to build release 0.3
  enf_test(changes.guard_upgrade PYTHON guard_upgrade_test.py TIMEOUT 1800)
endif()
