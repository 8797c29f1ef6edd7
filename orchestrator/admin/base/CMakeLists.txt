target_sources(enf_admin PRIVATE
  admin.c
  alloc.c
  consent_list.c
  denials.c
  html_text.c
  network_precheck.c
  policy_location.c
  precheck.c
  printed.c
  spec.c
  template.c
  time_zones.c
)

# The calling directory's web/NAME.EXT becomes asset_NAME_EXT() of its assets.h.
function(enf_assets target)
  set(assets "#include \"${CMAKE_CURRENT_SOURCE_DIR}/assets.h\"\n")
  foreach(name ${ARGN})
    string(MAKE_C_IDENTIFIER ${name} word)
    string(APPEND assets "struct bytes asset_${word}(void)\n"
                         "{\n    static const uint8_t data[] = {\n#embed \"${CMAKE_CURRENT_SOURCE_DIR}/web/${name}\"\n    };\n"
                         "    return BYTES_OF(data);\n}\n")
  endforeach()
  file(CONFIGURE OUTPUT assets.c CONTENT "${assets}" @ONLY)
  target_sources(${target} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/assets.c)
endfunction()
enf_assets(enf_admin report.css)
