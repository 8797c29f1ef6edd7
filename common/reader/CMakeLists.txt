# enf_reader: strict values from signed YAML.
add_library(enf_reader STATIC reader.c)
target_link_libraries(enf_reader PUBLIC enf_crypto)
