/* vouched: the terms of the factor that asks signers to confirm a device's keys.
 *
 * common/documents/voucher.h has what they sign. */
#ifndef ENFILADE_FACTORS_VOUCHED_H
#define ENFILADE_FACTORS_VOUCHED_H

#include "common/factors/factor.h"

#define VOUCHED_SIGNERS_MAX 16 /* of one factor */
#define VOUCHERS_MAX 32        /* of one device */

struct vouched_terms {
    unsigned count;
    struct note_key *signers; /* their public keys differ */
    size_t signer_count;
};
extern const struct factor_type vouched_factor;

struct vouchers { /* zeroed: none */
    /* Those who have signed for the device exactly as the inventory lists it. */
    uint8_t signers[VOUCHERS_MAX][ED25519_PUBLIC_LEN];
    size_t count;
    char why[EXPLANATION_TEXT_MAX]; /* "", or why a voucher did not count */
};

bool vouchers_have(const struct vouchers *v, const struct note_key *signer);
void vouchers_add(struct vouchers *v, const struct note_key *signer); /* once, while there is room */
bool vouched_holds(const struct vouched_terms *t, const struct vouchers *v);
bool vouched_is_asked(const struct factor *tree);
/* The tree's signers in turn, from 0, as often as it names them. NULL: there are no more. */
const struct note_key *vouched_signer(const struct factor *tree, size_t index);

#endif
