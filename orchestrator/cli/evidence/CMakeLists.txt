# enfilade evidence, enfilade policy
target_sources(enfilade PRIVATE evidence.c policy.c verify.c wanted.c)
target_link_libraries(enfilade PRIVATE enf_exhibit)
