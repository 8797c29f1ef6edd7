add_library(enf_documents STATIC approval.c approvers.c diagnose.c approval_check.c devices.c document.c draft.c envelope.c expiry.c folder.c inventory.c merge.c
                                 part.c parts.c parts_files.c parts_build.c plan.c policy.c revoked.c root.c roster.c row_set.c schema.c
                                 shelf.c shelf_archive.c shelf_offer.c shelf_parts.c stages.c status.c succession.c user_text.c types.c voucher.c write.c)
target_link_libraries(enf_documents PUBLIC enf_factors enf_walk)
