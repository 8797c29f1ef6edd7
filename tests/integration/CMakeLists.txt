# The real programs with software tokens and software TPMs, one directory for each feature.
# A TIMEOUT is about three times what an idle machine needs.
foreach(feature advice applications approvals attesters audit boot bridge builds chains changes clock commands defaults devices documents evidence hardware history hsm
        interop joining jwt key_attestation keys ledger library life lifecycle load monitoring names owners packages platforms policy post_quantum
        readers recovery remote repair rotation run setup signed_builds signer sites status sync teams token tpm_check upgrade walk)
  add_subdirectory(${feature})
endforeach()
