# What an open costs, counted. `figures` measures it, and is called by tests/bench/run.
add_library(opens_tally MODULE ../../lib/shims/count_handshakes.c)
target_link_libraries(opens_tally PRIVATE PkgConfig::OPENSSL ${CMAKE_DL_LIBS})
add_test(NAME opens.costs COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/costs_test.py)
set(environment ENFILADE_BIN=${CMAKE_BINARY_DIR}/bin ENFILADE_SHIFT=$<TARGET_FILE:shift>
                ENFILADE_TALLY_LIBRARY=$<TARGET_FILE:opens_tally> ENFILADE_WALKER=$<TARGET_FILE:visits_walker>)
set_tests_properties(opens.costs PROPERTIES LABELS integration TIMEOUT 600 ENVIRONMENT "${environment}")
add_executable(opens_caller tls_connect.c)
target_link_libraries(opens_caller PRIVATE enf_base)
add_executable(opens_floor open_baseline.c)
# As the command: OpenSSL stands first for the loader, and what nobody calls brings no library with it.
target_link_libraries(opens_floor PRIVATE ${pkgcfg_lib_OPENSSL_crypto} ${pkgcfg_lib_OPENSSL_ssl} enf_attest enf_crypto PkgConfig::SODIUM)
if(NOT SANITIZE)
  target_link_options(opens_floor PRIVATE LINKER:--gc-sections)
endif()
