add_library(enf_ledger STATIC checkpoint.c cosign.c entry.c fork.c lines.c links.c checkpoint_set.c policy_file.c pruned.c
                              quorum.c receipt.c submission.c tiles.c)
target_link_libraries(enf_ledger PUBLIC enf_walk enf_crypto enf_proto enf_base)
