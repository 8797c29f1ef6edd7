/* tpm_claims: the claims of a TpmEvidence as a plain struct, for tests that compare them. */
#ifndef ENFILADE_TESTS_LIB_TPM_CLAIMS_H
#define ENFILADE_TESTS_LIB_TPM_CLAIMS_H

#include "common/evidence/evidence.h"
#include "common/evidence/tpm2/tpm2.h"
#include <string.h>

struct quoted {
    struct claims claims; /* without its fields */
    uint32_t pcr_mask;
    uint8_t pcr[TPM_PCR_COUNT][HASH_LEN];
    uint64_t clock, firmware, reset_count, restart_count;
};

/* *ret is written on success only. */
static inline int quoted_verify(struct bytes data, struct quoted *ret, struct err *err)
{
    struct piece piece = {.count = 0};
    struct verification q = {.piece = &piece, .err = err};
    struct claims *c = &q.claims;
    piece_add(&piece, tpm2_format.bare_part, data);
    int rc = evidence_verify(&tpm2_format, &q);
    if (rc == 0) {
        *ret = (struct quoted){
            .claims = *c,
            .clock = (uint64_t)json_integer_value(claims_at(c, "clock")),
            .firmware = strtoull(claims_text(c, "firmware_version"), NULL, 16),
            .reset_count = (uint64_t)json_integer_value(claims_at(c, "reset_count")),
            .restart_count = (uint64_t)json_integer_value(claims_at(c, "restart_count")),
        };
        ret->claims.fields = NULL;
    }
    for (unsigned i = 0; rc == 0 && i < TPM_PCR_COUNT; i++) {
        char path[32];
        (void)snprintf(path, sizeof(path), "pcrs.sha256.%u", i);
        if (hex_decode(bytes_str(claims_text(c, path)), ret->pcr[i], HASH_LEN) == 0)
            ret->pcr_mask |= 1u << i;
    }
    claims_done(c);
    return rc;
}

#endif
