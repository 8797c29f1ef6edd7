# enf_attest: the workload's side of evidence, and enrolment of TPMs.
add_library(enf_attest STATIC attest.c attesters.c azure.c cert_bundle.c child.c command.c credential.c
    enrol.c time_limit.c metadata.c nitro.c evidence_dir.c quoter.c settings.c tpm.c tpm2.c tpm_ak.c tpm_key.c
    tpm_nv.c tpm_quote.c tsm.c ek_certificate.c)
target_sources(enf_attest PRIVATE google_chain.c gramine.c nitrotpm.c nsm_message.c padded_serial.c sev_guest.c)
enf_rows(enf_attest ATTESTERS tsm nitro azure tpm2 gcp gramine nitrotpm command)
target_link_libraries(enf_attest PUBLIC enf_evidence
    PRIVATE PkgConfig::CBOR PkgConfig::JANSSON PkgConfig::TSS Threads::Threads)
