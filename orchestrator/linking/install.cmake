# Installs the files that are needed to build against libenfilade.
include(CMakePackageConfigHelpers)
set(here ${CMAKE_CURRENT_LIST_DIR})
set(made ${CMAKE_CURRENT_BINARY_DIR})

install(FILES enfilade.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(FILES ${archive} DESTINATION ${CMAKE_INSTALL_LIBDIR})

file(RELATIVE_PATH PC_INCLUDEDIR ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_FULL_INCLUDEDIR})
file(RELATIVE_PATH PC_DATADIR ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_FULL_DATADIR})
list(JOIN foreign_names " -l" PC_FOREIGN)
configure_file(${here}/enfilade.pc.in enfilade.pc @ONLY)
install(FILES ${made}/enfilade.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)

# The package's version is that of the interface: the first one is 1, and the second number is the release's ENF_VERSION.
math(EXPR interface "${ENF_ABI} + 1")
math(EXPR release "${ENF_VERSION_MAJOR} * 10000 + ${ENF_VERSION_MINOR} * 100 + ${ENF_VERSION_PATCH}")
write_basic_package_version_file(enfiladeInterfaceVersion.cmake VERSION ${interface}.${release} COMPATIBILITY SameMajorVersion)
configure_file(${here}/enfiladeConfigVersion.cmake.in enfiladeConfigVersion.cmake @ONLY)
configure_file(${here}/enfiladeConfig.cmake.in enfiladeConfig.cmake @ONLY)
set(package ${CMAKE_INSTALL_LIBDIR}/cmake/enfilade)
install(FILES ${made}/enfiladeConfig.cmake ${made}/enfiladeConfigVersion.cmake ${made}/enfiladeInterfaceVersion.cmake DESTINATION ${package})
install(EXPORT enfilade NAMESPACE enfilade:: FILE enfiladeTargets.cmake DESTINATION ${package})

# As sources, for pip and go. The files in go/ are links to those in golang/.
set(bindings ${CMAKE_INSTALL_DATADIR}/enfilade/bindings)
install(DIRECTORY python DESTINATION ${bindings}
        REGEX "/(python/build|__pycache__|[^/]*[.]egg-info|[.]gitignore|[.]mypy_cache|README[.]md)$" EXCLUDE)
install(DIRECTORY golang/ go/example DESTINATION ${bindings}/go PATTERN README.md EXCLUDE)
install(FILES go/go.mod DESTINATION ${bindings}/go)

install(CODE "set(libdir \"${CMAKE_INSTALL_LIBDIR}\")")
install(SCRIPT ${here}/ldconfig.cmake)
