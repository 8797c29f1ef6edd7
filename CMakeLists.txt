cmake_minimum_required(VERSION 3.20)
# The public header has the release's numbers.
foreach(name VERSION_MAJOR VERSION_MINOR VERSION_PATCH ABI)
  file(STRINGS orchestrator/enfilade.h line REGEX "^#define ENF_${name} ")
  string(REGEX MATCH "[0-9]+$" ENF_${name} "${line}")
endforeach()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS orchestrator/enfilade.h)
project(enfilade VERSION ${ENF_VERSION_MAJOR}.${ENF_VERSION_MINOR}.${ENF_VERSION_PATCH} LANGUAGES C
        DESCRIPTION "Secrets released by a chain of attesting HSM nodes")

set(CMAKE_C_STANDARD 11)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
# Programming errors end the process in every build: assert stays.
string(REPLACE "-DNDEBUG" "" CMAKE_C_FLAGS_RELEASE "${CMAKE_C_FLAGS_RELEASE}")
string(REPLACE "-DNDEBUG" "" CMAKE_C_FLAGS_RELWITHDEBINFO "${CMAKE_C_FLAGS_RELWITHDEBINFO}")
# As distributions build: the time goes into OpenSSL and the token, not into this code.
string(REPLACE "-O3" "-O2" CMAKE_C_FLAGS_RELEASE "${CMAKE_C_FLAGS_RELEASE}")

option(WERROR "Warnings are errors" OFF)
option(TESTS "Build the tests" ON)
option(FUZZ "Build the libFuzzer harnesses (clang)" OFF)
set(SANITIZE "" CACHE STRING "address | thread | undefined, or a comma-separated list")
option(MUTANTS "Build programs whose defences tests can leave out (never for release)" OFF)
option(LONG "Soak and crash tests at full length" OFF)
set(BUILDS "" CACHE PATH "Folder with the other builds (asan, mutants) that some tests use: set by tests/run")

add_compile_options(-Wall -Wextra -Wpedantic -Wconversion -Wshadow -Wstrict-prototypes -Wmissing-prototypes
                    -fno-strict-aliasing -fstack-protector-strong)
if(WERROR)
  add_compile_options(-Werror)
endif()
if(SANITIZE)
  add_compile_options(-fsanitize=${SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${SANITIZE})
else()
  add_compile_definitions($<$<CONFIG:Release>:_FORTIFY_SOURCE=2>)
endif()
if(MUTANTS)
  add_compile_definitions(MUTANTS=1)
endif()
add_compile_definitions(_GNU_SOURCE)
include_directories(${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET libssl>=3.0 libcrypto>=3.0)
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium>=1.0.18)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv>=1.40)
pkg_check_modules(PROTOBUFC REQUIRED IMPORTED_TARGET libprotobuf-c>=1.4.1)
pkg_check_modules(CYAML REQUIRED IMPORTED_TARGET libcyaml)
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
pkg_check_modules(P11 REQUIRED IMPORTED_TARGET libp11)
pkg_check_modules(P11KIT REQUIRED IMPORTED_TARGET p11-kit-1)
pkg_check_modules(TSS REQUIRED IMPORTED_TARGET tss2-esys tss2-mu tss2-tctildr tss2-rc)

pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(CBOR REQUIRED IMPORTED_TARGET libcbor>=0.8)
option(HELPERS "Build enfilade-collateral and enfilade-manifest; tests and tools need them" ON)
if(HELPERS)
  pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.85)
  pkg_check_modules(XMLSEC REQUIRED IMPORTED_TARGET xmlsec1-openssl)
endif()
option(TOOLS "Build what quickstart shows beyond the product: flip-entry, walk_bench and test-bin" OFF)

# enf_rows(TARGET MACRO name...): in TARGET's sources MACRO is ROW(name) for each name. A table is
# made of it, so that a new factor, format or attester is listed in one place.
function(enf_rows target macro)
  list(TRANSFORM ARGN REPLACE "(.+)" "ROW(\\1)" OUTPUT_VARIABLE rows)
  string(JOIN "" rows ${rows})
  target_compile_definitions(${target} PRIVATE "${macro}=${rows}")
endfunction()

enable_testing()
add_subdirectory(common)
add_subdirectory(proto)
add_subdirectory(node)
add_subdirectory(orchestrator)
if(EXISTS ${CMAKE_SOURCE_DIR}/deploy/CMakeLists.txt) # the container images are built without it
  add_subdirectory(deploy)
endif()
# Only these are compiled anew when the version changes.
set_property(SOURCE node/operator/control.c node/main.c node/opening.c node/replication/serve.c
             node/token/tokend.c orchestrator/cli/main.c
             TARGET_DIRECTORY enf_node enf_tokend enfilade
             APPEND PROPERTY COMPILE_DEFINITIONS ENFILADE_VERSION="${PROJECT_VERSION}")
# The programs find one another beside themselves, here as after installation.
set_target_properties(enfilade enfilade-node enfilade-tokend PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
if(TOOLS OR TESTS)
  add_executable(flip-entry tests/tools/flip_entry.c)
  target_link_libraries(flip-entry PRIVATE enf_node_log)
  add_executable(walk_bench tests/tools/walk_bench.c)
  target_link_libraries(walk_bench PRIVATE libenfilade)
  include(tests/evidence/programs.cmake)
endif()
if(TESTS)
  add_subdirectory(tests)
endif()
