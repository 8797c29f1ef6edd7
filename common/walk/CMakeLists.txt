add_library(enf_walk STATIC approval_rule.c committee.c context.c derive.c link.c key_result.c repair_context.c share.c tpm_list.c)
target_link_libraries(enf_walk PUBLIC enf_crypto enf_proto)
