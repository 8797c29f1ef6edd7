# sigstore-kms-enfilade: a script, which runs the `enfilade` in its own directory.
install(PROGRAMS sigstore-kms-enfilade DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES sigstore-kms-enfilade.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
