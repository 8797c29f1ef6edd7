# enf_factors: the conditions that a stage can require. Each type has its own file.
set(types evidence device device_ca device_name network time quota approvals vouched own_secrets)
list(TRANSFORM types APPEND .c OUTPUT_VARIABLE sources)
add_library(enf_factors STATIC solver_space.c evidence_tree.c leaves.c evidence_set.c solver.c hypothetical.c spiffe.c
            tree.c zone.c ${sources})
enf_rows(enf_factors FACTOR_TYPES ${types})
target_sources(enf_factors PRIVATE evidence_admits.c evidence_builds.c fleet.c requester.c requester_facts.c)
target_link_libraries(enf_factors PUBLIC enf_evidence)
