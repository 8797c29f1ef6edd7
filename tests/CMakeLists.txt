pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)
if(SANITIZE AND NOT LONG) # optimising these takes longer than the tests spend in them
  foreach(target enfilade enf_orchestrator enf_attest enf_node enf_tokend enf_carrier)
    target_compile_options(${target} PRIVATE -O0)
  endforeach()
endif()
add_subdirectory(tools)
add_subdirectory(lib)
add_subdirectory(unit)
add_subdirectory(drill)
add_subdirectory(integration)
add_subdirectory(attesters)
add_subdirectory(evidence)
foreach(subject approvals audit chains library policy)
  add_subdirectory(${subject})
endforeach()
if(NOT SANITIZE)
  foreach(subject bench boot builds crowds devices hsm keys ledgers lifecycle mesh opens packages scale visits watch)
    add_subdirectory(${subject})
  endforeach()
endif()
add_subdirectory(sim)
add_subdirectory(python)
add_subdirectory(models)
if(FUZZ)
  add_subdirectory(fuzz)
else() # never built: lint reads here how they are compiled
  add_library(fuzz_linted OBJECT EXCLUDE_FROM_ALL fuzz/approval_fuzz.c fuzz/devices_fuzz.c fuzz/draft_fuzz.c fuzz/jwe_fuzz.c
              fuzz/language_fuzz.c fuzz/proxy_fuzz.c fuzz/voucher_fuzz.c)
  target_link_libraries(fuzz_linted PRIVATE enf_documents PkgConfig::JANSSON)
endif()

# The house's directions, read from the #include lines; and that this check can fail.
add_test(NAME structure COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_structure ${CMAKE_SOURCE_DIR})
add_test(NAME structure.self-test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_structure --self-test)
set(folders common proto node orchestrator)
list(TRANSFORM folders PREPEND ${CMAKE_SOURCE_DIR}/)
while(folders) # the objects of every target of the product
  list(POP_FRONT folders folder)
  get_directory_property(below DIRECTORY ${folder} SUBDIRECTORIES)
  get_directory_property(targets DIRECTORY ${folder} BUILDSYSTEM_TARGETS)
  list(FILTER targets INCLUDE REGEX "^enf")
  list(TRANSFORM targets REPLACE "(.+)" "$<TARGET_OBJECTS:\\1>")
  list(APPEND folders ${below})
  list(APPEND objects ${targets})
endwhile()
add_test(NAME structure.calls COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_structure --calls ${objects}
         COMMAND_EXPAND_LISTS)
set_tests_properties(structure structure.calls structure.self-test PROPERTIES LABELS unit)

# What the process that holds the PIN may export. A sanitizer's runtime exports its interceptors.
if(NOT SANITIZE)
  add_test(NAME tokend.exports COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_tokend exports $<TARGET_FILE:enfilade-tokend>)
  set_tests_properties(tokend.exports PROPERTIES LABELS unit)
endif()

# Layout is clang-format's business.
add_test(NAME format COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_format ${CMAKE_SOURCE_DIR})
set_tests_properties(format PROPERTIES LABELS unit SKIP_RETURN_CODE 77)

# What systemd says of the units in deploy/systemd.
add_test(NAME units COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_units ${CMAKE_SOURCE_DIR}/deploy/systemd ${CMAKE_BINARY_DIR}/bin)
set_tests_properties(units PROPERTIES LABELS unit SKIP_RETURN_CODE 77)

# What other programs say of younger files.
if(NOT SANITIZE)
  add_test(NAME lint COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lint ${CMAKE_BINARY_DIR})
  set_tests_properties(lint PROPERTIES LABELS lint TIMEOUT 1800 ENVIRONMENT ENFILADE_LONG=${LONG})
endif()

# What tests/run has clang build: the same tests under ASan and UBSan, and the fuzz harnesses. Without -DBUILDS they are not there;
# nothing is skipped.
if(BUILDS)
  function(enf_asan label without cost) # one test after another, so the longest begins early
    add_test(NAME asan.${label} COMMAND ${CMAKE_CTEST_COMMAND} --test-dir ${BUILDS}/asan -L "^${label}$" -E "${without}"
                                        --output-on-failure)
    set_tests_properties(asan.${label} PROPERTIES LABELS builds TIMEOUT 2700 COST ${cost})
    if(NOT LONG) # to note 30 callers of each of OpenSSL's allocations takes a third of the time
      set_tests_properties(asan.${label} PROPERTIES ENVIRONMENT ASAN_OPTIONS=malloc_context_size=2)
    endif()
  endfunction()
  # A sample, but with --long: of the networks the one that uses most of the code, and attacks on what reads bytes of strangers; of the
  # simulations the seeded ones of whole nodes, since gossip's core has its unit tests here.
  set(left_networks "|^integration[.](audit|cli|config|documents|mirror|roster)$|^attack[.]documents$")
  set(left_simulations "|^sim[.](gossip|stories)")
  # Of the unit tests all but the longest.
  set(left_units "|^unit[.](log|log_mirrored|retention|segment|chain|clock|merkle|evidence|export|log_crash|mirror_crash)$")
  if(LONG)
    set(left_units)
    set(left_networks)
    set(left_simulations)
  endif()
  enf_asan(unit "^(structure|format|units|ledger[.]sizes|vectors[.]python)${left_units}" 600)
  enf_asan(integration "^strangers${left_networks}" 500)
  enf_asan(sim "^sim[.]same${left_simulations}" 300)
  add_test(NAME debian13 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/debian13 ${BUILDS}/debian13)
  set_tests_properties(debian13 PROPERTIES LABELS machine TIMEOUT 2700 COST 2000) # begins first: it downloads
  # What earlier releases stored still opens; where their data is at hand.
  if(EXISTS ${CMAKE_SOURCE_DIR}/../shared/released/open)
    add_test(NAME released COMMAND ${CMAKE_SOURCE_DIR}/../shared/released/open
             WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
    set_tests_properties(released PROPERTIES LABELS integration
                         ENVIRONMENT "ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin;LOCALNET_SECONDS=120")
  endif()
  foreach(harness tpm frame prescan link receipt note cosign fork segment documents approval jwe devices draft language proxy voucher)
    add_test(NAME fuzz.${harness} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/run ${harness} ${BUILDS}/asan/tests/fuzz)
    set_tests_properties(fuzz.${harness} PROPERTIES LABELS fuzz)
    if(LONG)
      set_tests_properties(fuzz.${harness} PROPERTIES ENVIRONMENT FUZZ_SECONDS=600)
    endif()
  endforeach()
endif()
