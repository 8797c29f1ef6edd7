# message_structs: generates a plain C struct for each message of the schema.
#
# `message GetDocuments` becomes `struct msg_get_documents`, with a member of the same name for each field:
#
#   string, bytes      struct bytes
#   uint64, an enum    uint64_t
#   a message          its struct; the schema must define that message first
#   repeated           struct { struct msg_x *at; size_t count; }
#
# This reads only the part of the protobuf language that the schema uses. It is written in CMake, so that building the
# product needs no other interpreter. unit.message compares the structs with the descriptors that protoc-c generates.

function(enf_struct_name message ret_name)
  string(REGEX REPLACE "([A-Z])" "_\\1" name ${message})
  string(TOLOWER "struct msg${name}" name)
  set(${ret_name} "${name}" PARENT_SCOPE)
endfunction()

function(enf_struct_member field enums ret_member)
  if(NOT field MATCHES "^ *(repeated +)?([A-Za-z0-9]+) +([a-z0-9_]+) *= *[0-9]+ *$")
    message(FATAL_ERROR "message_structs.cmake cannot read the field \"${field}\"")
  endif()
  set(repeated "${CMAKE_MATCH_1}")
  set(type ${CMAKE_MATCH_2})
  set(name ${CMAKE_MATCH_3})

  if(type MATCHES "^(string|bytes)$")
    set(type "struct bytes")
  elseif(type STREQUAL "uint64" OR "enum ${type}" IN_LIST enums)
    set(type uint64_t)
  elseif(type MATCHES "^[A-Z]")
    enf_struct_name(${type} type)
  else()
    message(FATAL_ERROR "enfilade.proto: the field ${name} has the type ${type}; use string, bytes, uint64, an enum or a message")
  endif()

  if(repeated AND NOT type MATCHES "^struct msg_")
    message(FATAL_ERROR "enfilade.proto: the field ${name} is repeated, but only messages can be; wrap its type in a message")
  elseif(repeated)
    set(type "struct { ${type} *at; size_t count; }")
  endif()
  set(${ret_member} "    ${type} ${name};\n" PARENT_SCOPE)
endfunction()

# Writes HEADER only if its content changes, so that a new comment in SCHEMA does not recompile the product.
function(enf_message_structs schema header)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${schema})
  file(READ ${schema} text)
  string(REGEX REPLACE "//[^\n]*|\n" " " text "${text}")
  string(REPLACE ";" "," text "${text}") # a semicolon would separate the items of CMake's lists
  string(REGEX MATCHALL "enum [A-Za-z0-9]+" enums "${text}")
  string(REGEX MATCHALL "message [A-Za-z0-9]+ {[^}]*}" messages "${text}")

  set(structs "")
  foreach(message IN LISTS messages)
    string(REGEX MATCH "message ([A-Za-z0-9]+) {([^}]*)}" message "${message}")
    enf_struct_name(${CMAKE_MATCH_1} name)
    string(REGEX MATCHALL "[^, ][^,]*" fields "${CMAKE_MATCH_2}")

    string(APPEND structs "${name} {\n")
    foreach(field IN LISTS fields)
      enf_struct_member("${field}" "${enums}" member)
      string(APPEND structs "${member}")
    endforeach()
    if(NOT fields)
      string(APPEND structs "    char unused;\n") # C has no empty structs
    endif()
    string(APPEND structs "};\n")
  endforeach()

  file(CONFIGURE OUTPUT ${header} @ONLY CONTENT
       "/* Generated from enfilade.proto by message_structs.cmake. Include proto/message_table.h to use it. */\n@structs@")
endfunction()
