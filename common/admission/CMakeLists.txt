# enf_admission: who may pass.
add_library(enf_admission STATIC appraise.c batch.c chain.c chain_explain.c enrolled_keys.c generate.c guest.c holders.c member_set.c link_expiry.c successor.c tolerance.c
            impact.c impact_state.c key_ids.c needs.c measurement_pin.c post_quantum.c preference.c refused_values.c rules.c tpm_policy.c)
target_link_libraries(enf_admission PUBLIC enf_documents enf_evidence)
target_sources(enf_admission PRIVATE repair_route.c)
target_sources(enf_admission PRIVATE admission.c closure.c readers.c)
