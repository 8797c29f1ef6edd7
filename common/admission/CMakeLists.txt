# enf_admission: who may pass.
add_library(enf_admission STATIC appraise.c chain.c explain.c generate.c guest.c lineup.c link_life.c losses.c
            impact.c needs.c pin.c preference.c rules.c)
target_link_libraries(enf_admission PUBLIC enf_documents enf_evidence)
