enf_test(lifecycle.roster PYTHON roster_test.py TIMEOUT 900)
enf_test(lifecycle.procedures PYTHON procedures_test.py TIMEOUT 900)
enf_test(lifecycle.interrupted PYTHON interrupted_test.py ARGS $<IF:$<BOOL:${LONG}>,1,7> TIMEOUT 900)
foreach(case Replacing Policies Statuses RostersAndRoots)
  string(TOLOWER ${case} name)
  enf_test(lifecycle.outage.${name} PYTHON outage_test.py ARGS ${case} TIMEOUT 600 ENV ${SHIFT})
endforeach()
enf_test(lifecycle.replace PYTHON replace_test.py TIMEOUT 180 ENV ${SHIFT})
enf_test(lifecycle.reseal PYTHON reseal_test.py LABELS integration quick TIMEOUT 360 ENV ${SHIFT})
foreach(release 01 02)
  enf_test(lifecycle.upgrade.${release} PYTHON upgrade_test.py ARGS FromRelease${release} TIMEOUT 1500 ENV TMPDIR=/tmp) # needs a real disk
endforeach()
enf_test(lifecycle.upgrade_page PYTHON upgrade_page_test.py ARGS From08 TIMEOUT 1800 PROPERTIES SKIP_RETURN_CODE 77) # may have to build release 0.8
foreach(level 6 9) # may have to build release 0.9
  enf_test(lifecycle.upgrade_page.level${level} PYTHON upgrade_page_test.py ARGS From09AtLevel${level} TIMEOUT 1800 PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
enf_test(lifecycle.upgrade_page.replaced PYTHON upgrade_page_test.py ARGS ReplacedUnder09 TIMEOUT 1800 PROPERTIES SKIP_RETURN_CODE 77)
enf_test(lifecycle.level4 PYTHON level4_test.py TIMEOUT 1800) # may have to build release 0.3
enf_test(lifecycle.level5 PYTHON level5_test.py TIMEOUT 1800) # may have to build release 0.4
enf_test(lifecycle.level6 PYTHON level6_test.py TIMEOUT 1800) # may have to build release 0.5
foreach(release 06 07) # may have to build that release
  enf_test(lifecycle.upgrade.${release} PYTHON upgrade_test.py ARGS FromRelease${release} TIMEOUT 1800)
endforeach()
