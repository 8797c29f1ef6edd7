# enfilade evidence, enfilade policy reference
target_sources(enfilade PRIVATE evidence.c reference.c verify.c expectation.c fleet.c sample.c show_log.c)
target_link_libraries(enfilade PRIVATE enf_evidence_file)
