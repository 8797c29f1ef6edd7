/* enrol: the device's side of the proof that its attestation key lives in a genuine TPM.
 *
 *   device                                      operator
 *   enrol_request ── ek, certificates, ak ──▶   ek_certificate_verify, credential_make
 *   enrol_answer  ◀─ credential ─────────────
 *                 ── secret ────────────────▶   equal: the keys go into the inventory
 *
 * Errors: those of tpm.h. */
#ifndef ENFILADE_ORCHESTRATOR_ENROL_H
#define ENFILADE_ORCHESTRATOR_ENROL_H

#include "common/base/secret.h"
#include "orchestrator/attest/tpm.h"

#define ENROL_CERTIFICATES_MAX (16u * 1024u)
#define ENROL_UNCERTIFIED "uncertified"

struct enrol_choice {
    /* The type of the endorsement key (EK), by the names that tpm_open takes. ENROL_UNCERTIFIED selects the TPM's
     * default type with the TCG's template, and ignores what is stored in NV. NULL selects the first type that has a
     * certificate, and acts as ENROL_UNCERTIFIED if none has one. */
    const char *type;
    const char *certificate; /* the file with the EK's certificate; NULL: read it from NV */
};

/* Appends the EK's TPMT_PUBLIC to out_ek. If there is a certificate for exactly that key, it is appended to
 * out_certificates in DER, followed by the issuers' certificates that came with it. */
MUST_CHECK int enrol_request(struct tpm *t, struct enrol_choice choice, struct buf *out_ek,
                             struct buf *out_certificates, struct err *err);

/* Decrypts the credential with TPM2_ActivateCredential. `ek` is what enrol_request returned, or empty for the
 * uncertified EK. Returns ERR_EVIDENCE if the credential was made for another EK or AK, or was altered. */
MUST_CHECK int enrol_answer(struct tpm *t, struct bytes ek, struct bytes credential, struct secret **ret_secret,
                            struct err *err);

#endif
