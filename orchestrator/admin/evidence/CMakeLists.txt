# enfilade evidence, enfilade policy reference
target_sources(enfilade PRIVATE evidence.c reference.c verify.c expectation.c)
target_link_libraries(enfilade PRIVATE enf_evidence_file)
