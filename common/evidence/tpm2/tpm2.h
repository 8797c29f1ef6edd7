/* tpm2: evidence format "tpm2": a TPM 2.0 quote with the values of the PCRs that it covers.
 *
 * data is the protobuf message TpmEvidence: TPMS_ATTEST, TPMT_SIGNATURE, TPMT_PUBLIC of the
 * attestation key (AK) and the PCR values. Verified means: this very AK, which its attributes tie
 * to a TPM, signed this quote, and the values hash to the quoted digest. That the AK is a real
 * TPM's is what the inventory says: compare claims.key_hash. */
#ifndef ENFILADE_EVIDENCE_TPM2_H
#define ENFILADE_EVIDENCE_TPM2_H

#include "common/evidence/evidence.h"
#include "common/evidence/tpm2/tpm2_wire.h"

#define TPM_PCR_VALUES_MAX 16

/* claims.key_hash is of the AK's TPMT_PUBLIC; the report data is SHA-256(bind). */
struct tpm2_claims {
    uint32_t pcr_mask;                    /* which of the SHA-256 bank the quote covers */
    uint8_t pcr[TPM_PCR_COUNT][HASH_LEN]; /* their values: they hash to the quoted digest */
    uint64_t clock, firmware;             /* clockInfo and firmwareVersion */
    uint32_t reset_count, restart_count;
};
_Static_assert(sizeof(struct tpm2_claims) <= CLAIMS_OWN_MAX, "they stand in claims.own");
#define TPM2_CLAIMS(claims) ((struct tpm2_claims *)(claims)->own)

struct pcr_reference {
    unsigned index;
    uint8_t (*values)[HASH_LEN]; /* any of them will do */
    size_t count;                /* 1..TPM_PCR_VALUES_MAX */
};
struct tpm2_reference {
    struct pcr_reference *pcrs; /* by ascending index */
    size_t count;               /* 1..TPM_PCR_COUNT */
};

extern const struct evidence_format tpm2_format;

/* ERR_FORMAT, ERR_TOO_LONG, ERR_EVIDENCE, ERR_SIGNATURE, ERR_BIND (extraData is not 32 bytes),
 * ERR_NOMEM. now_ms is not used: a quote carries no wall-clock time; its freshness is the nonce in
 * its report data. */
MUST_CHECK int tpm2_verify(struct bytes data, uint64_t now_ms, struct claims *ret, struct err *err);
/* SHA-256(bind), 32 bytes: qualifyingData of a TPM with SHA-512 disabled may not be longer. */
void tpm2_expected_report_data(const uint8_t bind[64], uint8_t ret[64], size_t *ret_len);

#endif
