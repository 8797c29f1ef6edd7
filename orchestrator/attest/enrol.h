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
    /* Of the EK, as tpm_open names types. NULL: the first that has a certificate, else as
     * ENROL_UNCERTIFIED: the TPM's default type by the TCG's template, whatever stands in NV. */
    const char *type;
    const char *certificate; /* a file; NULL: from NV */
    struct err *unusable;    /* NULL, or receives the reason if NV has certificates and none can be used */
};
/* Appends the TPMT_PUBLIC of an EK; and in DER its certificate, if there is one of that very key,
 * followed by the issuers that came with it. */
MUST_CHECK int enrol_request(struct tpm *t, struct enrol_choice choice, struct buf *out_ek,
                             struct buf *out_certificates, struct err *err);
/* TPM2_ActivateCredential. ek: as enrol_request gave it; empty: the uncertified one.
 * ERR_EVIDENCE: this TPM does not open it (another EK, another AK, or altered). */
MUST_CHECK int enrol_answer(struct tpm *t, struct bytes ek, struct bytes credential, struct secret **ret_secret,
                            struct err *err);

#endif
