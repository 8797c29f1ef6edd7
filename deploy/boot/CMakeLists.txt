# Installs the scripts that unlock disks, and the agent's unit, as the component `boot`.
# clevis, cryptsetup, initramfs-tools and dracut look below /usr.
set(tools ${CMAKE_INSTALL_DATADIR}/initramfs-tools)
set(dracut lib/dracut/modules.d/91enfilade) # after crypt, which writes the image's crypttab
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME boot)

install(FILES ../systemd/enfilade-agent.service DESTINATION lib/systemd/system)
install(PROGRAMS clevis/clevis-encrypt-enfilade clevis/clevis-decrypt-enfilade DESTINATION ${CMAKE_INSTALL_BINDIR})
# It has the name of a program of clevis, so it is left out where sbin and bin are one directory.
install(CODE "
  get_filename_component(sbin \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/sbin\" REALPATH)
  if(sbin MATCHES \"/sbin$\")
    file(INSTALL \"${CMAKE_CURRENT_SOURCE_DIR}/clevis/clevis-luks-list\" DESTINATION \"\${CMAKE_INSTALL_PREFIX}/sbin\" TYPE PROGRAM)
  endif()")
install(PROGRAMS decrypt_enfilade DESTINATION lib/cryptsetup/scripts)
install(FILES initramfs-tools/conf DESTINATION ${tools}/conf-hooks.d RENAME enfilade)
install(PROGRAMS initramfs-tools/hook DESTINATION ${tools}/hooks RENAME enfilade)
install(PROGRAMS initramfs-tools/premount DESTINATION ${tools}/scripts/init-premount RENAME enfilade)
install(PROGRAMS initramfs-tools/bottom DESTINATION ${tools}/scripts/init-bottom RENAME enfilade)
install(PROGRAMS dracut/module-setup.sh DESTINATION ${dracut})
install(FILES dracut/enfilade-initrd.service DESTINATION ${dracut})
foreach(name encrypt decrypt)
  install(FILES clevis/clevis-encrypt-enfilade.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 RENAME clevis-${name}-enfilade.1)
endforeach()
