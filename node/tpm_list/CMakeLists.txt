# enfilade-tpm-list: the confined program that makes tokend's list from signed documents. enf_tpm_list is its logic.
add_library(enf_tpm_list STATIC list_state.c list_write.c texts.c)
target_link_libraries(enf_tpm_list PUBLIC enf_admission enf_documents enf_walk enf_base)

add_executable(enfilade-tpm-list main.c confine.c inputs.c)
target_link_libraries(enfilade-tpm-list PRIVATE enf_tpm_list PkgConfig::SECCOMP)
install(TARGETS enfilade-tpm-list RUNTIME DESTINATION sbin)
