# enfilade collateral.
target_sources(enfilade PRIVATE collateral.c import.c list.c missing.c)
target_link_libraries(enfilade PRIVATE enf_collateral)
