file(STRINGS ${PROJECT_SOURCE_DIR}/tests/releases releases REGEX "^[0-9]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/releases)
list(TRANSFORM releases REPLACE " .*" "")
foreach(archive ${releases} 0.10-by-hand)
  enf_test(upgrade.forward.${archive} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/forward ARGS ${archive} TIMEOUT 300 ENV LOCALNET_SECONDS=120)
endforeach()

foreach(level 6 9) # may have to build the last release
  enf_test(upgrade.rolling.level${level} PYTHON rolling_test.py ARGS Level${level} TIMEOUT 1800)
endforeach()
