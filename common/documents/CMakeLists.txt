add_library(enf_documents STATIC approval.c approvers.c blame.c consent.c document.c envelope.c expiry.c folder.c inventory.c merge.c plan.c policy.c root.c roster.c schema.c
                                 shelf.c shelf_archive.c shelf_offer.c stages.c status.c succession.c typed.c types.c write.c)
target_link_libraries(enf_documents PUBLIC enf_factors enf_walk)
