# enf_collateral: sets and files of the vendors' collateral.
add_library(enf_collateral STATIC bundle.c needs.c stock.c)
target_link_libraries(enf_collateral PUBLIC enf_documents enf_evidence)
