enf_test(commands.cli PYTHON cli_test.py LABELS integration quick TIMEOUT 180)
enf_test(commands.two_programs PYTHON two_programs_test.py LABELS integration quick)
enf_test(commands.repeats PYTHON repeats_test.py TIMEOUT 600)
enf_test(commands.config PYTHON config_test.py TIMEOUT 900)
enf_test(commands.inputs PYTHON inputs_test.py TIMEOUT 180)
enf_test(commands.start PYTHON start_test.py UNSANITIZED LABELS machine quick TIMEOUT 300)
enf_test(commands.suite PYTHON suite_test.py UNSANITIZED LABELS machine TIMEOUT 180)
enf_test(commands.crashes PYTHON crashes_test.py LABELS integration also-optimised TIMEOUT 300)
enf_test(commands.first PYTHON first_test.py UNSANITIZED TIMEOUT 400)
enf_test(commands.manual PYTHON manual_test.py UNSANITIZED LABELS manual quick TIMEOUT 60)
enf_test(commands.limits PYTHON limits_test.py LABELS manual quick)
enf_test(commands.help PYTHON help_test.py LABELS manual TIMEOUT 900)
enf_test(commands.guides PYTHON guides_test.py LABELS manual TIMEOUT 900 PROPERTIES SKIP_RETURN_CODE 77)
set(stories changes nodes incidents replace_nodes status_key administrator signer)
set(waiting_stories changes administrator)
if(LONG)
  set(waiting_stories ${stories})
endif()
list(TRANSFORM waiting_stories APPEND .waiting)
foreach(part development ${stories} ${waiting_stories} remaining) # may have to build the last release
  enf_test(commands.old_manual.${part} PYTHON old_manual_test.py ARGS ${part} UNSANITIZED LABELS manual TIMEOUT 1800 PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
enf_test(commands.old_options PYTHON old_options_test.py UNSANITIZED LABELS manual TIMEOUT 300)
enf_test(commands.readme PYTHON readme_test.py LABELS manual TIMEOUT 400 PROPERTIES SKIP_RETURN_CODE 77)
# The lock protects the addresses 127.0.0.11 to 18.
enf_test(commands.keep PYTHON keep_test.py UNSANITIZED TIMEOUT 1800 PROPERTIES RESOURCE_LOCK quickstart)

# Tests how docker/up and docker/down fail. It needs no container engine.
enf_test(commands.docker_scripts PYTHON docker_scripts_test.py UNSANITIZED LABELS docker quick TIMEOUT 120)

# Runs the network as containers (docker/test) on a private engine, which stores its images in the tests' cache. Both tests are
# skipped where no engine can be started. Building the images is a test of its own, so that its downloads overlap with other tests.
# docker.walk builds them again, from cached layers, because another clone may have used that engine in between.
if(BUILDS AND NOT SANITIZE)
  add_test(NAME docker.images COMMAND ${MEASURE} ${CMAKE_SOURCE_DIR}/docker/test --private --only-build)
  add_test(NAME docker.walk COMMAND ${MEASURE} ${CMAKE_SOURCE_DIR}/docker/test --private)
  set_tests_properties(docker.images PROPERTIES FIXTURES_SETUP docker_images TIMEOUT 2400 COST 1000)
  set_tests_properties(docker.walk PROPERTIES FIXTURES_REQUIRED docker_images TIMEOUT 2400 COST 500)
  set_tests_properties(docker.images docker.walk PROPERTIES LABELS "docker;release" SKIP_RETURN_CODE 77 RESOURCE_LOCK engine
                       ENVIRONMENT "TMPDIR=/tmp;ENFILADE_HEALTH_INTERVAL=10s")
endif()
