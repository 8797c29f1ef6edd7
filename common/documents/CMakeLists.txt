add_library(enf_documents STATIC approval.c approvers.c blame.c consent.c devices.c document.c draft.c envelope.c expiry.c folder.c inventory.c merge.c
                                 part.c parts.c parts_files.c parts_make.c plan.c policy.c revoked.c root.c roster.c row_set.c schema.c
                                 shelf.c shelf_archive.c shelf_offer.c shelf_parts.c stages.c status.c succession.c typed.c types.c voucher.c write.c)
target_link_libraries(enf_documents PUBLIC enf_factors enf_walk)
