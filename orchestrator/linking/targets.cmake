# libenfilade for other programs: enfilade::enfilade is the shared library, enfilade::static the archive.

# A thread that hangs in a TPM's driver may return after a program has unloaded the library: its code must still be there.
set(stay_loaded -Wl,-z,nodelete)
# The header gets its own directory, so that a parent project sees none of our other headers.
set(public ${CMAKE_CURRENT_BINARY_DIR}/include)
configure_file(enfilade.h ${public}/enfilade.h COPYONLY)

# enf_shared(TARGET): TARGET is linked as libenfilade.so is.
function(enf_shared target)
  set(map ${PROJECT_SOURCE_DIR}/orchestrator/libenfilade.map)
  set_target_properties(${target} PROPERTIES OUTPUT_NAME enfilade VERSION ${PROJECT_VERSION} SOVERSION ${ENF_ABI} LINK_DEPENDS ${map})
  target_link_options(${target} PRIVATE LINKER:--version-script=${map})
endfunction()

add_library(libenfilade SHARED)
add_library(enfilade::enfilade ALIAS libenfilade)
enf_shared(libenfilade)
set_target_properties(libenfilade PROPERTIES EXPORT_NAME enfilade)
target_link_libraries(libenfilade PRIVATE enf_api)
target_link_options(libenfilade PRIVATE ${stay_loaded})
target_include_directories(libenfilade INTERFACE $<BUILD_INTERFACE:${public}> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
install(TARGETS libenfilade EXPORT enfilade LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})

# Collect the dependencies of enf_api: `ours` are our static libraries, and `foreign_*` are third-party libraries, as files and by name.
set(ours "")
set(foreign_files "")
set(foreign_names "")
get_target_property(unseen enf_api LINK_LIBRARIES)
while(unseen)
  list(POP_FRONT unseen name)
  if(name MATCHES "^PkgConfig::(.+)")
    list(APPEND foreign_files ${${CMAKE_MATCH_1}_LINK_LIBRARIES})
    list(APPEND foreign_names ${${CMAKE_MATCH_1}_LIBRARIES})
  elseif(name MATCHES "^enf_" AND NOT name IN_LIST ours)
    list(APPEND ours ${name})
    get_target_property(below ${name} LINK_LIBRARIES)
    list(APPEND unseen ${below})
  endif()
endwhile()
list(REMOVE_DUPLICATES foreign_files)
list(REMOVE_DUPLICATES foreign_names)

# The archive holds one object in which only enf_* is global: a program may have a log_line or hash_new of its own.
set(archive ${CMAKE_CURRENT_BINARY_DIR}/libenfilade.a)
set(object ${CMAKE_CURRENT_BINARY_DIR}/enfilade.o)
list(TRANSFORM ours REPLACE "(.+)" "$<TARGET_FILE:\\1>" OUTPUT_VARIABLE our_files)
separate_arguments(flags UNIX_COMMAND "${CMAKE_C_FLAGS}") # they may name the machine, or ask for optimisation at link time
list(FILTER flags INCLUDE REGEX "^(-m|--target=|-flto|-fuse-ld=|-O)")
if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
  list(APPEND flags -flinker-output=nolto-rel)
endif()
add_custom_command(
  OUTPUT ${archive}
  COMMAND ${CMAKE_C_COMPILER} ${flags} -r -nostdlib -o ${object}
          $<TARGET_OBJECTS:enf_api> -Wl,--start-group ${our_files} -Wl,--end-group
  COMMAND ${CMAKE_OBJCOPY} --wildcard --keep-global-symbol=enf_* ${object}
  COMMAND ${CMAKE_AR} crsD ${archive} ${object}
  DEPENDS enf_api $<TARGET_OBJECTS:enf_api> ${ours}
  COMMAND_EXPAND_LISTS VERBATIM)
add_custom_target(libenfilade_archive ALL DEPENDS ${archive})

add_library(enfilade::static STATIC IMPORTED GLOBAL)
add_dependencies(enfilade::static libenfilade_archive)
set_target_properties(enfilade::static PROPERTIES IMPORTED_LOCATION ${archive} INTERFACE_INCLUDE_DIRECTORIES ${public}
                      INTERFACE_LINK_LIBRARIES "${foreign_files};-pthread" INTERFACE_LINK_OPTIONS ${stay_loaded})
