# enf_evidence: evidence in, verified claims out; one folder per format.
add_library(enf_evidence STATIC evidence.c finding.c piece.c reference.c
    tpm2/tpm2.c tpm2/tpm2_policy.c tpm2/tpm2_wire.c)
enf_rows(enf_evidence EVIDENCE_FORMATS tpm2) # tpm2 stays the first: see reference.h
target_link_libraries(enf_evidence PUBLIC enf_reader enf_proto)
