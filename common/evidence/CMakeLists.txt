# enf_tpm2_wire: the TPM's structures and their signatures. It is all that enfilade-tokend links from here.
add_library(enf_tpm2_wire STATIC kit/raw_key.c tpm2/tpm2_wire.c)
target_link_libraries(enf_tpm2_wire PUBLIC enf_crypto)

# enf_evidence: verifies attestation evidence. Each format has its own directory.
add_library(enf_evidence STATIC build_statement.c build_terms.c pcr_signature.c
    boot_pcrs.c chip.c claims.c reference_compare.c evidence.c explanation.c verification.c fleet_roots.c machine_name.c match.c piece.c reference.c
    reference_read.c suggest.c
    issuer_keys.c issuer_signers.c token_rules.c
    event_log.c event_log_names.c boot_phases.c pe_image.c uki.c uki_measure.c
    kit/cose.c kit/field.c kit/item.c kit/jose.c kit/key.c kit/signature_cache.c kit/test_roots.c
    kit/x509.c kit/x509_read.c
    azure/azure.c
    cca/cca.c
    dcap/dcap.c dcap/dcap_collateral.c dcap/dcap_pck.c dcap/dcap_quote.c dcap/dcap_recovery.c dcap/dcap_tcb.c
    ear/ear.c
    jwt/jwt.c kit/jws.c
    nitro/nitro.c
    nvidia/nvidia.c nvidia/nvidia_ocsp.c nvidia/nvidia_signer.c
    psa/psa.c
    sgx/sgx.c
    snp/snp.c snp/snp_chain.c snp/snp_fetch.c snp/snp_keys.c snp/snp_report.c
    tdx/tdx.c
    tpm2/tpm2.c tpm2/tpm2_pcrs.c)
# tpm2 must be listed first: see reference.h. jwt must precede ear, which reads any JWT.
enf_rows(enf_evidence EVIDENCE_FORMATS tpm2 snp tdx sgx nitro nitrotpm cca psa jwt ear azure nvidia)
target_link_libraries(enf_evidence PUBLIC enf_tpm2_wire enf_reader enf_proto PkgConfig::JANSSON PkgConfig::CBOR)
