# enf_fields: the entries of JSON texts and dotenv files that hold secrets.
add_library(enf_fields STATIC dotenv.c field_index.c fields.c json_text.c scan.c)
target_link_libraries(enf_fields PUBLIC enf_base)
if(FUZZ)
  target_compile_options(enf_fields PRIVATE -fsanitize=fuzzer-no-link)
endif()
