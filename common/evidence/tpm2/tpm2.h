/* tpm2: parses a TPM 2.0 quote and checks its PCR values, for the formats that contain one. */
#ifndef ENFILADE_EVIDENCE_TPM2_H
#define ENFILADE_EVIDENCE_TPM2_H

#include "common/evidence/format.h"
#include "common/evidence/kit/field.h"
#include "common/evidence/kit/key.h"
#include "common/evidence/tpm2/tpm2_wire.h"

extern const struct evidence_format tpm2_format;

/* Writes the quote's fields into `to`. Its extraData becomes the report data. */
MUST_CHECK int tpm2_read_quote(struct verification *q, struct bytes data, json_t *to, struct tpm2_attest *ret);

/* Appends the piece's quote, signature and key as a TpmEvidence, whichever of the two encodings the piece has. Errors:
 * those of message_pack. */
MUST_CHECK int tpm2_pack_evidence(const struct piece *p, struct buf *out);

/* tpm2_pcrs.c: `values` holds the selected PCRs in the quote's order, or is empty if they are unknown. If they hash to
 * the quoted digest under the signature's hash, they become the claims `pcrs.BANK.INDEX`. */
MUST_CHECK int tpm2_pcrs_check(struct verification *q, const struct tpm2_attest *a, const EVP_MD *md,
                               struct bytes values);
/* These extract such values from a TpmEvidence message, and from the file that `tpm2_quote --pcr` writes. */
MUST_CHECK int tpm2_pcrs_of_message(struct verification *q, const struct tpm2_attest *a,
                                    const struct msg_tpm_evidence *m, struct bytes *ret);
MUST_CHECK int tpm2_pcrs_of_tools(struct verification *q, struct bytes file, struct bytes *ret);

#define TPM2_RULE(key_, bank, len_, flags_)                                                                            \
    RULE(key_, REGISTERS, "pcrs." bank, RULE_SUGGESTED | (flags_), .len = (len_), .number = TPM_PCR_COUNT - 1,         \
         .text = "PCR")

#endif
