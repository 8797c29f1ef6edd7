# Libraries that tests load into the real programs, with LD_PRELOAD or as a PKCS#11 module.
# They have no sanitizer, because they are also loaded into programs that were built without one. A sanitized program can preload them
# because clang links the sanitizer's runtime statically.
foreach(name ahead classical_tls count_bytes count_calls count_handshakes disk_storage failio fake_kernel_calls fake_vsock interrupt
             late_exit no_ed25519 nosync pkcs11_meter pkcs11_pin_states pkcs11_quirks pkcs11_slow planted_faults shift stop_clock unplug)
  add_library(${name} MODULE ${name}.c)
  target_compile_options(${name} PRIVATE -fno-sanitize=all)
  target_link_options(${name} PRIVATE -fno-sanitize=all)
  target_include_directories(${name} SYSTEM PRIVATE ${P11KIT_INCLUDE_DIRS})
  target_link_libraries(${name} PRIVATE ${CMAKE_DL_LIBS})
endforeach()
target_link_libraries(count_handshakes PRIVATE PkgConfig::OPENSSL)
target_link_libraries(interrupt PRIVATE PkgConfig::OPENSSL)
target_link_libraries(no_ed25519 PRIVATE PkgConfig::OPENSSL)
target_link_libraries(pkcs11_quirks PRIVATE PkgConfig::OPENSSL)
