# enf_orchestrator: the walk as a static library for our programs and tests; enf_api: enfilade.h over it; enfilade: the command.
include(GNUInstallDirs)
if(NOT SANITIZE) # leave out the functions that a program never calls
  add_link_options(LINKER:--gc-sections)
endif()
add_subdirectory(attest)

add_library(enf_orchestrator STATIC base/config.c base/loop.c base/notices.c)
foreach(room documents seal walk)
  add_subdirectory(${room})
endforeach()
target_link_libraries(enf_orchestrator PUBLIC enf_attest enf_admission enf_dial enf_ledger enf_net enf_walk enf_crypto enf_proto
                      enf_base PkgConfig::UV PkgConfig::OPENSSL)

add_library(enf_api OBJECT api.c)
target_link_libraries(enf_api PUBLIC enf_orchestrator)
include(api/CMakeLists.txt)
include(linking/targets.cmake)
if(SUBPROJECT)
  return()
endif()
include(linking/install.cmake)

add_executable(enfilade main.c)
add_subdirectory(cli)
add_subdirectory(admin)
add_subdirectory(evidence)
if(P11KIT_FOUND)
  add_subdirectory(pkcs11)
endif()
target_link_libraries(enfilade PRIVATE enf_api PkgConfig::JANSSON)
install(TARGETS enfilade RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
