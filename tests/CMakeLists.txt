pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)
if(SANITIZE AND NOT LONG) # optimising these takes longer than the tests spend in them
  foreach(target enfilade enfilade-admin enf_admin enf_cli enf_client enf_orchestrator enf_attest enf_node enf_tokend enf_carrier)
    target_compile_options(${target} PRIVATE -O0)
  endforeach()
  foreach(target enfilade enfilade-admin enfilade-node enfilade-tokend) # so that no start has to relocate the sanitizers' tables
    target_link_options(${target} PRIVATE -no-pie)
  endforeach()
endif()

if(SANITIZE) # Only the optimised build's pages are tested, and generating them starts the programs hundreds of times.
  set_target_properties(manual PROPERTIES EXCLUDE_FROM_ALL ON)
endif()

# The sanitizers' settings are part of each program, because many tests clear the environment.
add_library(sanitizer_settings OBJECT EXCLUDE_FROM_ALL lib/sanitizer_settings.c)
add_library(tokend_leak_check OBJECT EXCLUDE_FROM_ALL lib/tokend_leak_check.c lib/secure_heap_root.c)
if(SANITIZE)
  foreach(target enfilade enfilade-admin enfilade-bridge enfilade-collateral enfilade-gpu-evidence enfilade-jwt enfilade-manifest enfilade-node
                 enfilade-tokend enfilade-tpm-list)
    target_sources(${target} PRIVATE lib/sanitizer_settings.c)
  endforeach()
endif()
if(SANITIZE MATCHES address)
  foreach(target enfilade enfilade-admin enfilade-bridge enfilade-tokend)
    target_sources(${target} PRIVATE lib/secure_heap_root.c)
  endforeach()
  target_sources(enfilade-tokend PRIVATE lib/tokend_leak_check.c)
  target_link_options(enfilade-tokend PRIVATE LINKER:--wrap=_exit)
endif()

set(MEASURE ${CMAKE_CURRENT_SOURCE_DIR}/measure) # the start of every test's command

# Every cmocka program can run a single case.
add_library(case_filter OBJECT lib/case_filter.c)
target_include_directories(case_filter SYSTEM PRIVATE ${CMOCKA_INCLUDE_DIRS})
target_sources(PkgConfig::CMOCKA INTERFACE $<TARGET_OBJECTS:case_filter>)

# enf_test(NAME [PYTHON file | COMMAND program] [ARGS ...] [UNSANITIZED] [LABELS ...] [TIMEOUT seconds] [ENV NAME=value ...] [PROPERTIES ...])
# adds a ctest with ENFILADE_BIN set. A PYTHON file runs through tests/py. The default label is "integration".
# A build with a sanitizer has the test too, unless it is UNSANITIZED. That is for tests that check wiping, memory or time, that run
# packages, containers or virtual machines, or that run none of that build's programs.
# `tests/run --all` runs one of the two copies (tests/suite says which), unless the test has the label `also-optimised`. The labels `release` and `bench` move a
# test to the release step.
function(enf_test name)
  cmake_parse_arguments(PARSE_ARGV 1 test "UNSANITIZED" "PYTHON;COMMAND;TIMEOUT" "ARGS;LABELS;ENV;PROPERTIES")
  if(SANITIZE AND test_UNSANITIZED)
    return()
  endif()
  if(test_PYTHON)
    set(test_COMMAND ${PROJECT_SOURCE_DIR}/tests/py ${CMAKE_CURRENT_SOURCE_DIR}/${test_PYTHON})
    list(APPEND test_PROPERTIES FAIL_REGULAR_EXPRESSION "Ran 0 tests in") # unittest succeeds if -k matches no case
  elseif(TARGET ${test_COMMAND})
    set(test_COMMAND $<TARGET_FILE:${test_COMMAND}>)
  endif()
  if(NOT test_LABELS)
    set(test_LABELS integration)
  endif()
  if(NOT test_ENV MATCHES "ENFILADE_BIN=")
    list(PREPEND test_ENV ENFILADE_BIN=${PROJECT_BINARY_DIR}/bin)
  endif()
  if(COVERAGE)
    list(APPEND test_ENV ENFILADE_COVERAGE=1)
  endif()
  if(SANITIZE)
    list(APPEND test_ENV ENFILADE_SANITIZE=${SANITIZE} ENFILADE_PLAIN_BUILD=${PLAIN_BUILD})
  endif()
  if(test_TIMEOUT)
    list(APPEND test_PROPERTIES TIMEOUT ${test_TIMEOUT})
  endif()
  add_test(NAME ${name} COMMAND ${MEASURE} ${test_COMMAND} ${test_ARGS})
  set_tests_properties(${name} PROPERTIES LABELS "${test_LABELS}" ENVIRONMENT "${test_ENV}" ${test_PROPERTIES})
endfunction()

# Python and other projects' programs cannot load a sanitized library, so a sanitized build's tests give them those of the optimised build.
set(PLAIN_BUILD ${PROJECT_BINARY_DIR})
if(SANITIZE)
  set(PLAIN_BUILD ${BUILDS}/gcc)
endif()

# Values for ENV.
set(SHIFT ENFILADE_SHIFT=$<TARGET_FILE:shift>)
set(FAILIO ENFILADE_FAILIO_LIBRARY=$<TARGET_FILE:failio>)
set(LIBRARY ENFILADE_LIBRARY=${PLAIN_BUILD}/orchestrator/$<TARGET_FILE_NAME:libenfilade>)
set(MODULE ENFILADE_MODULE=${PLAIN_BUILD}/orchestrator/pkcs11/$<TARGET_FILE_NAME:enfilade-pkcs11>)
set(TEST_BIN ENFILADE_BIN=${PROJECT_BINARY_DIR}/test-bin)

foreach(kind lib vectors unit integration attacks sim fuzz bench)
  add_subdirectory(${kind})
endforeach()

# What tests in any directory may run, besides the product and tests/lib.
add_custom_target(test_programs)
add_dependencies(test_programs disk_bench flip-entry receipts test_bin)

if(SANITIZE) # the remaining tests check sources, models and object files, or use the other builds
  return()
endif()
add_subdirectory(models)

# The rules on which directory may include which, and a test that this check can fail.
add_test(NAME structure COMMAND ${MEASURE} ${CMAKE_CURRENT_SOURCE_DIR}/check_structure ${CMAKE_SOURCE_DIR})
add_test(NAME structure.self-test COMMAND ${MEASURE} ${CMAKE_CURRENT_SOURCE_DIR}/check_structure --self-test)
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
add_test(NAME structure.calls COMMAND ${MEASURE} ${CMAKE_CURRENT_SOURCE_DIR}/check_structure --calls ${objects}
         COMMAND_EXPAND_LISTS)
set_tests_properties(structure structure.calls structure.self-test PROPERTIES LABELS unit)

# PROMISES.md agrees with security.md, the protocol, the sources and the models.
add_test(NAME promises COMMAND ${MEASURE} ${CMAKE_CURRENT_SOURCE_DIR}/check_promises)
set_tests_properties(promises PROPERTIES LABELS unit)

# The sizes in ARCHITECTURE.md are current, and the code that enforces a policy is within its limit.
add_test(NAME sizes COMMAND ${MEASURE} ${CMAKE_CURRENT_SOURCE_DIR}/sizes --check)
set_tests_properties(sizes PROPERTIES LABELS unit)

# What the process that holds the PIN, the thin program and the library may contain.
function(enf_check_program name target what)
  add_test(NAME ${name}.${what} COMMAND ${MEASURE} ${CMAKE_CURRENT_SOURCE_DIR}/check_program ${what} $<TARGET_FILE:${target}> ${ARGN}
           COMMAND_EXPAND_LISTS)
  set_tests_properties(${name}.${what} PROPERTIES LABELS unit SKIP_RETURN_CODE 77)
endfunction()
enf_check_program(tokend enfilade-tokend files ${CMAKE_BINARY_DIR} ${objects})
enf_check_program(tokend enfilade-tokend exports)
enf_check_program(tokend enfilade-tokend libraries)
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND NOT COVERAGE) # only here the linker leaves out unused functions
  enf_check_program(tokend enfilade-tokend size)
  enf_check_program(client enfilade size)
  enf_check_program(client enfilade libraries)
  enf_check_program(client enfilade files ${CMAKE_BINARY_DIR} ${objects})
  enf_check_program(library libenfilade verifiers)
  enf_check_program(tokend enfilade-tokend protections)
  enf_check_program(node enfilade-node protections)
  enf_check_program(client enfilade protections)
endif()

add_library(coverage_exit OBJECT EXCLUDE_FROM_ALL lib/coverage_exit.c)
if(COVERAGE)
  target_link_libraries(enfilade-tokend PRIVATE coverage_exit)
  target_link_options(enfilade-tokend PRIVATE LINKER:--wrap=_exit)
endif()

# clang-format checks the layout.
add_test(NAME format COMMAND ${MEASURE} ${CMAKE_CURRENT_SOURCE_DIR}/check_format ${CMAKE_SOURCE_DIR})
set_tests_properties(format PROPERTIES LABELS lint SKIP_RETURN_CODE 77)

# systemd verifies the units in deploy/systemd.
add_test(NAME units COMMAND ${MEASURE} ${CMAKE_CURRENT_SOURCE_DIR}/check_units ${CMAKE_SOURCE_DIR}/deploy/systemd ${CMAKE_BINARY_DIR}/bin)
set_tests_properties(units PROPERTIES LABELS unit SKIP_RETURN_CODE 77)

# Linters and the static analyser check the files that were added since release 0.1.
enf_test(lint.scripts COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lint ARGS --part scripts LABELS lint)
foreach(part RANGE 1 4)
  enf_test(lint.c.${part} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lint ARGS --part ${part}/4 --jobs 1 ${CMAKE_BINARY_DIR}
           LABELS lint TIMEOUT 3000)
endforeach()
enf_test(lint.cache PYTHON lint_test.py LABELS lint)

# These tests use the other builds that tests/run creates. Without -DBUILDS they are not defined.
if(BUILDS)
  enf_test(catalog COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/catalog ARGS ${CMAKE_BINARY_DIR} check LABELS machine quick)
  enf_test(coverage COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ARGS --coverage LABELS machine release TIMEOUT 2700)
  add_test(NAME debian13 COMMAND ${MEASURE} ${CMAKE_CURRENT_SOURCE_DIR}/debian13 ${BUILDS}/debian13)
  set_tests_properties(debian13 PROPERTIES LABELS "machine;release" TIMEOUT 3600 COST 2000) # begins first: it downloads
endif()
