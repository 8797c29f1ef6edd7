cmake_minimum_required(VERSION 4.4)
# The public header has the release's numbers.
foreach(name VERSION_MAJOR VERSION_MINOR VERSION_PATCH ABI)
  file(STRINGS orchestrator/enfilade.h line REGEX "^#define ENF_${name} ")
  string(REGEX MATCH "[0-9]+$" ENF_${name} "${line}")
endforeach()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS orchestrator/enfilade.h)
project(enfilade VERSION ${ENF_VERSION_MAJOR}.${ENF_VERSION_MINOR}.${ENF_VERSION_PATCH} LANGUAGES C
        DESCRIPTION "Secrets released by a chain of attesting HSM nodes")

if(NOT (CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 16) AND
   NOT (CMAKE_C_COMPILER_ID STREQUAL "Clang" AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 22))
  message(FATAL_ERROR "Enfilade needs GCC 16 or Clang 22, but ${CMAKE_C_COMPILER} is ${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}. "
                      "Name another compiler in CC, and configure an empty directory.")
endif()
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
# As distributions build: the time goes into OpenSSL and the token, not into this code.
string(REPLACE "-O3" "-O2" CMAKE_C_FLAGS_RELEASE "${CMAKE_C_FLAGS_RELEASE}")

if(CMAKE_CURRENT_SOURCE_DIR STREQUAL CMAKE_SOURCE_DIR)
  set(SUBPROJECT OFF)
  if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE Release)
  endif()
  option(CLIENT_ONLY "Build only what a workload needs: enfilade and its library" OFF)
  include(CMakeDependentOption)
  cmake_dependent_option(TESTS "Build the tests" ON "NOT CLIENT_ONLY" OFF)
  cmake_dependent_option(HELPERS "Build enfilade-collateral and enfilade-manifest; tests and tools need them" ON "NOT CLIENT_ONLY" OFF)
  cmake_dependent_option(TOOLS "Build what quickstart shows beyond the product: flip-entry and test-bin" OFF
                         "NOT CLIENT_ONLY" OFF)
  option(WERROR "Warnings are errors" OFF)
  option(FUZZ "Build the libFuzzer harnesses (clang)" OFF)
  set(SANITIZE "" CACHE STRING "address | thread | undefined, or a comma-separated list")
  option(MUTANTS "Build programs whose defences tests can leave out (never for release)" OFF)
  option(COVERAGE "Count executed lines, for tests/run --coverage" OFF)
  option(LONG "Soak and crash tests at full length" OFF)
  set(BUILDS "" CACHE PATH "Directory with the other builds (asan, mutants) that some tests use: set by tests/run")
else()
  # Inside another project only the library is built. Options of these names are that project's, and mean nothing here.
  set(SUBPROJECT ON)
  set(CLIENT_ONLY ON)
  foreach(name TESTS HELPERS TOOLS WERROR FUZZ SANITIZE MUTANTS COVERAGE)
    set(${name} OFF)
  endforeach()
  set(CMAKE_INTERPROCEDURAL_OPTIMIZATION OFF) # the static library is made of machine code
endif()

add_compile_options(-Wall -Wextra -Wpedantic -Wconversion -Wshadow -Wstrict-prototypes -Wmissing-prototypes
                    -fno-strict-aliasing -fstack-protector-strong)
add_compile_options(-fstrict-flex-arrays=3) # so that the last array of a struct has its bounds checked too
# Messages and documents are unions. Without this, GCC would clear only the member that an initializer names, or the first one.
add_compile_options($<$<C_COMPILER_ID:GNU>:-fzero-init-padding-bits=all>)
add_compile_options(-UNDEBUG) # programming errors end the process in every build
if(SUBPROJECT OR NOT CMAKE_BUILD_TYPE STREQUAL "None") # None: whoever builds names such flags, as distributions do
  add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/= -fmacro-prefix-map=${PROJECT_BINARY_DIR}/=)
  add_compile_options(-ffunction-sections -fdata-sections) # so that the linker leaves out what nobody calls
endif()
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND (TESTS OR TOOLS)) # the quickstart too, so that the tests use its objects
  add_compile_options(-g -fdebug-prefix-map=${PROJECT_SOURCE_DIR}=.)
endif()
add_link_options(LINKER:-z,relro,-z,now LINKER:--as-needed)
if(CMAKE_BUILD_TYPE STREQUAL "MinSizeRel" AND NOT SUBPROJECT) # an eighth of the library; binutils 2.38 and glibc 2.36 have it
  add_link_options(LINKER:-z,pack-relative-relocs)
endif()
if(WERROR)
  add_compile_options(-Werror)
endif()
if(SANITIZE)
  add_compile_options(-fsanitize=${SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_compile_options($<$<C_COMPILER_ID:Clang>:-fno-sanitize=function>) # protobuf-c casts the type of its init functions
  add_link_options(-fsanitize=${SANITIZE})
else()
  # deploy/archive/pack has the same list.
  if(CMAKE_BUILD_TYPE MATCHES "Rel" OR CMAKE_C_FLAGS MATCHES "-O[^0]") # glibc's checks need the optimiser
    add_compile_options("SHELL:-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3") # Debian's flags have level 2
  endif()
  add_compile_options(-fsanitize=bounds -fsanitize-trap=bounds) # a trap needs no runtime library
  add_compile_options(-fstack-clash-protection -ftrivial-auto-var-init=zero)
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    add_compile_options(-fcf-protection=full)
  elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
    add_compile_options(-mbranch-protection=standard)
  endif()
endif()
if(COVERAGE)
  add_compile_options(--coverage -fprofile-update=atomic)
  add_link_options(--coverage)
endif()
if(MUTANTS)
  add_compile_definitions(MUTANTS=1)
endif()
add_compile_definitions(_GNU_SOURCE)
include_directories(BEFORE ${PROJECT_BINARY_DIR})
include_directories(BEFORE ${PROJECT_SOURCE_DIR})

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET libssl>=3.0 libcrypto>=3.0)
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium>=1.0.18)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv>=1.40)
pkg_check_modules(PROTOBUFC REQUIRED IMPORTED_TARGET libprotobuf-c>=1.4.1)
pkg_check_modules(CYAML REQUIRED IMPORTED_TARGET libcyaml)
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(TSS REQUIRED IMPORTED_TARGET tss2-sys tss2-mu tss2-tctildr tss2-rc)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(CBOR REQUIRED IMPORTED_TARGET libcbor>=0.8)
if(NOT CLIENT_ONLY)
  pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
  if(LMDB_VERSION VERSION_GREATER_EQUAL 0.9.90) # the previews of 1.0 have that number
    message(FATAL_ERROR "Enfilade needs LMDB 0.9, but pkg-config finds ${LMDB_VERSION}. LMDB 1.0 has another file format, so a node could not "
                        "open its store. Install LMDB 0.9, name the directory of its lmdb.pc in PKG_CONFIG_PATH, and configure an empty directory.")
  endif()
  pkg_check_modules(P11 REQUIRED IMPORTED_TARGET libp11)
  pkg_check_modules(SECCOMP REQUIRED IMPORTED_TARGET libseccomp>=2.5)
  pkg_check_modules(P11KIT REQUIRED IMPORTED_TARGET p11-kit-1)
elseif(NOT SUBPROJECT)
  pkg_check_modules(P11KIT IMPORTED_TARGET p11-kit-1) # without its header the workload's PKCS#11 module is left out
endif()
if(HELPERS)
  pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.85)
  pkg_check_modules(XMLSEC REQUIRED IMPORTED_TARGET xmlsec1-openssl)
endif()

# enf_rows(TARGET MACRO name...): in TARGET's sources MACRO is ROW(name) for each name. A table is
# made of it, so that a new factor, format or attester is listed in one place.
function(enf_rows target macro)
  list(TRANSFORM ARGN REPLACE "(.+)" "ROW(\\1)" OUTPUT_VARIABLE rows)
  string(JOIN "" rows ${rows})
  target_compile_definitions(${target} PRIVATE "${macro}=${rows}")
endfunction()

if(TESTS)
  enable_testing()
endif()
add_subdirectory(common)
add_subdirectory(proto)
add_subdirectory(orchestrator)
if(SUBPROJECT)
  return()
endif()
# Only the files that name the version are compiled again when it changes.
set(version ENFILADE_VERSION="${PROJECT_VERSION}")
set_property(SOURCE orchestrator/cli/dispatch.c TARGET_DIRECTORY enf_cli APPEND PROPERTY COMPILE_DEFINITIONS ${version})
set_property(SOURCE orchestrator/cli/device/device_check.c TARGET_DIRECTORY enfilade APPEND PROPERTY COMPILE_DEFINITIONS ${version})
# The programs find one another beside themselves, here as after installation.
set_target_properties(enfilade enfilade-admin PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
if(NOT CLIENT_ONLY)
  add_subdirectory(node)
  set_property(SOURCE node/operator/status_query.c node/main.c node/opening.c node/replication/serve.c node/tokend/tokend.c node/tokend/probe_report.c
               TARGET_DIRECTORY enf_node enf_tokend APPEND PROPERTY COMPILE_DEFINITIONS ${version})
  set_target_properties(enfilade-node enfilade-tokend enfilade-tpm-list PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
endif()
if(EXISTS ${PROJECT_SOURCE_DIR}/deploy/CMakeLists.txt) # the container images are built without it
  add_subdirectory(deploy)
endif()
if(TOOLS OR TESTS)
  add_executable(flip-entry tests/lib/programs/flip_entry.c)
  target_link_libraries(flip-entry PRIVATE enf_node_log)
  include(tests/lib/programs/test_bin.cmake)
endif()
if(TESTS)
  add_subdirectory(tests)
endif()
