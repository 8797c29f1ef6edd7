# enf_orchestrator: the walk as a static library for our programs and tests; libenfilade: the same behind enfilade.h alone.
include(GNUInstallDirs)
add_subdirectory(attest)

add_library(enf_orchestrator STATIC base/config.c base/loop.c base/notices.c)
foreach(room documents seal walk)
  add_subdirectory(${room})
endforeach()
target_link_libraries(enf_orchestrator PUBLIC enf_attest enf_admission enf_dial enf_ledger enf_net enf_walk enf_crypto enf_proto
                      enf_base PkgConfig::UV PkgConfig::OPENSSL)

add_library(libenfilade SHARED api.c)
set_target_properties(libenfilade PROPERTIES OUTPUT_NAME enfilade EXPORT_NAME enfilade VERSION ${PROJECT_VERSION} SOVERSION ${ENF_ABI}
                      LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/libenfilade.map)
target_link_libraries(libenfilade PRIVATE enf_orchestrator)
target_link_options(libenfilade PRIVATE LINKER:--version-script=${CMAKE_CURRENT_SOURCE_DIR}/libenfilade.map)
# A thread that hangs in a TPM's driver may return after a program has unloaded the library: its code must still be there.
target_link_options(libenfilade PRIVATE LINKER:-z,nodelete)
target_include_directories(libenfilade INTERFACE $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)

file(RELATIVE_PATH PC_INCLUDEDIR ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_FULL_INCLUDEDIR})
configure_file(enfilade.pc.in enfilade.pc @ONLY)
install(TARGETS libenfilade EXPORT enfilade LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(FILES enfilade.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/enfilade.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
install(EXPORT enfilade NAMESPACE enfilade:: FILE enfiladeConfig.cmake DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/enfilade)

add_executable(enfilade api.c)
add_subdirectory(cli)
add_subdirectory(cli/collateral)
add_subdirectory(cli/evidence)
add_subdirectory(evidence)
target_link_libraries(enfilade PRIVATE enf_orchestrator PkgConfig::JANSSON)
install(TARGETS enfilade RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
