# enfilade-pkcs11.so: a PKCS#11 module over libenfilade.
add_library(enfilade-pkcs11 MODULE certificates.c key_list.c module.c object.c recent_refusals.c signing.c)
set_target_properties(enfilade-pkcs11 PROPERTIES PREFIX "" C_VISIBILITY_PRESET hidden INSTALL_RPATH "$ORIGIN/..")
target_include_directories(enfilade-pkcs11 PRIVATE ${PROJECT_SOURCE_DIR})
target_include_directories(enfilade-pkcs11 SYSTEM PRIVATE ${P11KIT_INCLUDE_DIRS})
target_link_libraries(enfilade-pkcs11 PRIVATE libenfilade enf_crypto)
target_link_options(enfilade-pkcs11 PRIVATE LINKER:--exclude-libs,ALL) # it exports only C_GetFunctionList
install(TARGETS enfilade-pkcs11 LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkcs11)
