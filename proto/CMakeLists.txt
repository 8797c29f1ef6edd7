# enf_proto: messages, frames and records; the C code of the schema is generated into the build tree.
if(FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()
find_program(PROTOC_C protoc-c REQUIRED)
set(generated ${PROJECT_BINARY_DIR}/proto/enfilade.pb-c.c ${PROJECT_BINARY_DIR}/proto/enfilade.pb-c.h)
add_custom_command(
  OUTPUT ${generated}
  COMMAND ${CMAKE_COMMAND} -E make_directory ${PROJECT_BINARY_DIR}/proto
  COMMAND ${PROTOC_C} -I ${PROJECT_SOURCE_DIR} --c_out=${PROJECT_BINARY_DIR} proto/enfilade.proto
  DEPENDS enfilade.proto
  VERBATIM)
# Generated code is not held to our warnings.
set_source_files_properties(${PROJECT_BINARY_DIR}/proto/enfilade.pb-c.c PROPERTIES COMPILE_OPTIONS -w)

include(message_structs.cmake)
enf_message_structs(${CMAKE_CURRENT_SOURCE_DIR}/enfilade.proto ${PROJECT_BINARY_DIR}/proto/message_structs.h)

add_library(enf_proto STATIC frame.c message.c message_table.c prescan.c shape.c ${generated})
target_link_libraries(enf_proto PUBLIC enf_base PRIVATE PkgConfig::PROTOBUFC)
