/* vouched: declares the terms of the factor that requires signers to confirm a device's keys.
 *
 * common/documents/voucher.h defines what they sign. */
#ifndef ENFILADE_FACTORS_VOUCHED_H
#define ENFILADE_FACTORS_VOUCHED_H

#include "common/factors/factor.h"

#define VOUCHED_SIGNERS_MAX 16 /* of one factor */
#define VOUCHERS_MAX 32        /* of one device */

struct vouched_terms {
    unsigned count;           /* how many of the signers must vouch */
    struct note_key *signers; /* their public keys are unique */
    size_t signer_count;
};
extern const struct factor_type vouched_factor;

struct vouchers { /* a zeroed struct has none */
    /* The signers who have vouched for the device exactly as the inventory lists it. */
    uint8_t signers[VOUCHERS_MAX][ED25519_PUBLIC_LEN];
    size_t count;
    char why[EXPLANATION_TEXT_MAX]; /* "", or why a voucher did not count */
};

bool vouchers_have(const struct vouchers *v, const struct note_key *signer);
/* Does nothing if the signer is already listed or the list is full. */
void vouchers_add(struct vouchers *v, const struct note_key *signer);
bool vouched_holds(const struct vouched_terms *t, const struct vouchers *v);

/* Returns whether the tree has a `vouched` factor. */
bool vouched_is_asked(const struct factor *tree);
/* Returns the signer with this index (from 0) among all that the tree lists, including repeats, or NULL after the
 * last. */
const struct note_key *vouched_signer(const struct factor *tree, size_t index);

#endif
