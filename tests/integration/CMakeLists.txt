# Real binaries against real (software) devices; label "integration", each test cleans up after itself.

# attest: two software TPMs of its own.
add_executable(attest_test attesters/attest_test.c)
pkg_check_modules(ESYS REQUIRED IMPORTED_TARGET tss2-esys) # another way to the TPM than the product's
target_link_libraries(attest_test PRIVATE enf_attest PkgConfig::TSS PkgConfig::ESYS PkgConfig::CMOCKA ${CMAKE_DL_LIBS})
add_test(NAME integration.attest COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/attest.sh $<TARGET_FILE:attest_test>)
set_tests_properties(integration.attest PROPERTIES LABELS integration TIMEOUT 300)

# token*: enfilade-tokend with a SoftHSM token in a temporary folder.
function(enf_token)
  foreach(part ${ARGN})
    add_executable(${part}_test ${part}_test.c ../lib/token_case.c ../lib/token_world.c)
    target_link_libraries(${part}_test PRIVATE enf_tokend PkgConfig::CMOCKA)
    add_dependencies(${part}_test enfilade-tokend)
    add_test(NAME integration.${part} COMMAND ${part}_test $<TARGET_FILE:enfilade-tokend>)
    set_tests_properties(integration.${part} PROPERTIES LABELS integration TIMEOUT 600 SKIP_RETURN_CODE 77)
  endforeach()
endfunction()
enf_token(token token_keys token_ask)

if(BUILDS)
  set_tests_properties(integration.token_keys PROPERTIES ENVIRONMENT "ENFILADE_BUILDS=${BUILDS}")
endif()
if(NOT SANITIZE) # a PKCS#11 module with moods, which tokend loads; ptrace
  add_library(moody MODULE ../lib/moody.c)
  target_include_directories(moody SYSTEM PRIVATE ${P11KIT_INCLUDE_DIRS})
  enf_token(token_pin token_init)
  set_tests_properties(integration.token_pin integration.token_init PROPERTIES ENVIRONMENT "ENFILADE_MOODY=$<TARGET_FILE:moody>")
endif()

# Whole networks of real processes (tests/lib/world.py), one per file, each on a loopback subnet of its own. seconds: more than a quiet
# machine needs; a busy one gets three times as many.
function(enf_world name seconds)
  math(EXPR seconds "3 * ${seconds}")
  add_test(NAME integration.${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/${name}_test.py)
  set_tests_properties(integration.${name} PROPERTIES LABELS integration TIMEOUT ${seconds}
                       ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;ENFILADE_FLIP=$<TARGET_FILE:flip-entry>;${ARGN}")
endfunction()
enf_world(walk 300)
enf_world(config 300)
enf_world(mirror 300)
enf_world(audit 600)
enf_world(roster 300)
enf_world(cli 60)
enf_world(inputs 60)
enf_world(secret_ids 60)
if(NOT SANITIZE) # these preload into nodes, read the memory of all of them, or build by themselves
  add_library(ahead MODULE ../lib/shims/ahead.c) # what documents_test preloads to have a node know more than it said
  set(ahead "ENFILADE_AHEAD_LIBRARY=$<TARGET_FILE:ahead>")
  add_library(nosync MODULE ../lib/shims/nosync.c) # what durable_test preloads to see that it would notice
  enf_world(durable 300 "ENFILADE_NOSYNC=$<TARGET_FILE:nosync>")
  add_library(failio MODULE ../lib/shims/failio.c) # what tests/lib/failing.py preloads to fail the store's calls
  enf_world(storage 300 "ENFILADE_FAILIO_LIBRARY=$<TARGET_FILE:failio>")
  enf_world(storage_mirror 300 "ENFILADE_FAILIO_LIBRARY=$<TARGET_FILE:failio>")
  add_library(shift MODULE ../lib/shims/shift.c) # lets days pass in programs that preload it
  set(shift "ENFILADE_SHIFT=$<TARGET_FILE:shift>")
  enf_world(prune 300 ${shift})
  enf_world(year 600 ${shift})
  enf_world(renewal 60 ${shift})
  enf_world(reseal 120 ${shift})
  enf_world(renew 60 ${shift})
  enf_world(endings 120 ${shift})
  enf_world(device 60 ${shift})
  enf_world(supply 120 ${shift})
  enf_world(guests 60 ${shift} "ENFILADE_BIN=${CMAKE_BINARY_DIR}/test-bin")
  enf_world(balancer 60 ${shift})
  enf_world(revoked 60 ${shift})
  add_executable(vendor_node documents/fake_endorse.c ../../node/main.c ../../node/operator/erase.c ../../node/operator/export.c)
  target_link_libraries(vendor_node PRIVATE enf_node)
  target_compile_definitions(vendor_node PRIVATE ENFILADE_VERSION="test")
  target_link_options(vendor_node PRIVATE LINKER:--wrap=evidence_endorse)
  set_target_properties(vendor_node PROPERTIES OUTPUT_NAME enfilade-node RUNTIME_OUTPUT_DIRECTORY vendor)
  enf_world(collateral 60 ${shift} "ENFILADE_VENDOR=$<TARGET_FILE_DIR:vendor_node>")
  enf_world(names 60 ${shift})
  enf_world(replace 60 ${shift})
  enf_world(boot 60 ${shift})
  set_tests_properties(integration.boot PROPERTIES LABELS "integration;quick" SKIP_RETURN_CODE 77) # no network namespace can be made
  enf_world(upgrade 500)
  enf_world(page 60)
  enf_world(crowds 200 ${shift} "ENFILADE_FAILIO_LIBRARY=$<TARGET_FILE:failio>")
  enf_world(secrets 300)
  enf_world(keep 600)
  set_property(TEST integration.durable integration.storage_mirror integration.upgrade APPEND PROPERTY ENVIRONMENT TMPDIR=/tmp) # a real disk
  set_tests_properties(integration.keep integration.storage PROPERTIES COST 300)
  set_tests_properties(integration.keep PROPERTIES RESOURCE_LOCK quickstart) # 127.0.0.11 … 18 and build/release
endif()
if(NOT SANITIZE) # a sanitizer's library must be loaded before the interpreter that loads ours
  enf_world(image 60 "ENFILADE_LIBRARY=$<TARGET_FILE:libenfilade>;${shift}")
  enf_world(embed 120 "ENFILADE_LIBRARY=$<TARGET_FILE:libenfilade>")
  enf_world(deadline 120 "ENFILADE_LIBRARY=$<TARGET_FILE:libenfilade>;${shift}")
  enf_world(leak 180 "ENFILADE_LIBRARY=$<TARGET_FILE:libenfilade>")
  set_tests_properties(integration.leak PROPERTIES RESOURCE_LOCK core_pattern) # a setting of the machine's
endif()

enf_world(documents 300 ${ahead})

# Others' code judges what a real walk leaves behind: tests/vectors/go/verify.go, built by the test.
add_test(NAME strangers.go COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/strangers_test.py)
set_tests_properties(strangers.go PROPERTIES LABELS integration TIMEOUT 1800
                     ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;ENFILADE_FLIP=$<TARGET_FILE:flip-entry>")
add_test(NAME strangers.python COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/python_walk_test.py)
set_tests_properties(strangers.python PROPERTIES LABELS integration TIMEOUT 600
                     ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;ENFILADE_FLIP=$<TARGET_FILE:flip-entry>")
add_test(NAME strangers.receipts COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/receipts_test.py)
set_tests_properties(strangers.receipts PROPERTIES LABELS integration TIMEOUT 900
                     ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;ENFILADE_RECEIPTS=$<TARGET_FILE:receipts>")

# Attacks (tests/attacks/ATTACKS.md): a client of our own making against a network of its own per file.
function(enf_attack name seconds label)
  math(EXPR seconds "3 * ${seconds}")
  add_test(NAME attack.${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/attack_${name}.py)
  set_tests_properties(attack.${name} PROPERTIES LABELS "${label}" TIMEOUT ${seconds}
                       ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;ENFILADE_BUILDS=${BUILDS};ENFILADE_SANITIZE=${SANITIZE}")
endfunction()
foreach(part input begin evidence documents)
  enf_attack(${part} 300 "attack;integration") # the second one: under ASan as well
endforeach()
if(BUILDS) # against the mutants that tests/run builds
  enf_world(fork 300 "ENFILADE_BUILDS=${BUILDS}")
  enf_world(liars 120 "ENFILADE_BUILDS=${BUILDS}" ${shift})
  enf_attack(skip 120 attack)
  enf_attack(operating 200 attack)
  set_property(TEST attack.operating APPEND PROPERTY ENVIRONMENT ${shift})
  enf_attack(mutants 300 attack)
  set_tests_properties(attack.mutants PROPERTIES COST 400) # it waits long for what must not come
endif()

# The manual: its keys, errors and links; its commands in a small network; those of setup.md on a host, after `cmake --install`.
add_test(NAME manual.pages COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/manual_test.py pages)
set_tests_properties(manual.pages PROPERTIES LABELS "manual;quick" TIMEOUT 60)
if(NOT SANITIZE)
  add_test(NAME manual.commands COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/manual_test.py commands)
  set_tests_properties(manual.commands PROPERTIES LABELS manual TIMEOUT 200 SKIP_RETURN_CODE 77 ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin")
  add_test(NAME integration.own_node COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/own_node_test.py)
  set_tests_properties(integration.own_node PROPERTIES LABELS integration TIMEOUT 320 SKIP_RETURN_CODE 77
                       ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin")
endif()

# How quickstart and tests/run begin on machines as people have them.
add_test(NAME start COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/start_test.py)
set_tests_properties(start PROPERTIES LABELS "machine;quick" TIMEOUT 300)

# docker/up and docker/down where something is missing: no engine is needed.
add_test(NAME docker.scripts COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/docker_scripts_test.py)
set_tests_properties(docker.scripts PROPERTIES LABELS docker TIMEOUT 120)

# The network as containers (docker/test) beside an engine of their own, whose images stay in the build folder. Skipped, with the
# reason, where no engine can be started. Images first: what takes a fresh clone minutes, mostly downloads, runs beside other tests.
if(BUILDS)
  add_test(NAME docker.images COMMAND ${CMAKE_SOURCE_DIR}/docker/engine ${BUILDS}/engine ${CMAKE_SOURCE_DIR}/docker/test --only-build)
  add_test(NAME docker.walk COMMAND ${CMAKE_SOURCE_DIR}/docker/engine ${BUILDS}/engine ${CMAKE_SOURCE_DIR}/docker/test --no-build)
  set_tests_properties(docker.images PROPERTIES FIXTURES_SETUP docker_images TIMEOUT 2400 COST 1000)
  set_tests_properties(docker.walk PROPERTIES FIXTURES_REQUIRED docker_images TIMEOUT 1200 COST 500)
  set_tests_properties(docker.images docker.walk PROPERTIES LABELS docker SKIP_RETURN_CODE 77 RESOURCE_LOCK engine
                       ENVIRONMENT "TMPDIR=/tmp;ENFILADE_HEALTH_INTERVAL=10s")
  if(LONG)
    set_tests_properties(docker.images PROPERTIES DEPENDS integration.soak)
  endif()
endif()

# kill -9 under load: 1,000 times, 10,000 with -DLONG=ON; ENFILADE_SEED repeats a run. It begins among the first, so that nobody waits
# for it alone at the end.
if(NOT SANITIZE)
  if(LONG)
    enf_world(crash 4800 "ENFILADE_LONG=1")
    enf_world(soak 1800) # an hour; ENFILADE_SOAK_SECONDS and others in the file
    set_tests_properties(integration.soak PROPERTIES RUN_SERIAL ON) # it measures, so it runs alone, and as the first
    set_tests_properties(integration.crash PROPERTIES DEPENDS integration.soak)
  else()
    enf_world(crash 900)
  endif()
  set_tests_properties(integration.crash PROPERTIES COST 3000)
  set_tests_properties(integration.year PROPERTIES COST 700)
  if(BUILDS)
    enf_world(token_renew 180 "ENFILADE_BUILDS=${BUILDS}")
  else()
    enf_world(token_renew 180) # without the part that needs a mutant
  endif()
endif()

# What tests/run without --all takes of these, beside unit tests and simulations: a label "quick" on a few that show most.
set_property(TEST integration.walk integration.cli docker.scripts APPEND PROPERTY LABELS quick)
