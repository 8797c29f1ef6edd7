# sigstore-kms-enfilade: a script, which runs the `enfilade` in its own directory.
configure_file(sigstore-kms-enfilade ${PROJECT_BINARY_DIR}/bin/sigstore-kms-enfilade COPYONLY)
install(PROGRAMS sigstore-kms-enfilade DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES sigstore-kms-enfilade.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
