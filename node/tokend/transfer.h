/* transfer: performs one action of a repair, in which the share of a slot passes to a successor's token.
 *
 * node/token/repair.h lists the actions, and proto/PROTOCOL.md explains them. A share enters tokend's locked memory
 * only in SPLIT, in the ACCEPT that follows it, and in profile 4. No state is kept, so any action may be repeated. */
#ifndef ENFILADE_NODE_TOKEND_TRANSFER_H
#define ENFILADE_NODE_TOKEND_TRANSFER_H

#include "node/tokend/parcel.h"

struct transfer_result { /* what the reply points to; none of it is secret */
    struct parcel parcels[SLOT_MAX];
    struct msg_token_parcel views[SLOT_MAX];
    size_t parcel_count;
    bool has_share, has_commitment, is_verified;
    uint8_t point[EC_POINT_LEN], sealed[SEALED_LEN], commitment[HASH_LEN];
    struct hybrid_ciphertext encapsulated;

    struct msg_repair_consent consents[REPAIR_CONSENTS_MAX];
    struct {
        char replaced[NAME_MAX_LEN + 1], successor[NAME_MAX_LEN + 1];
    } consent_names[REPAIR_CONSENTS_MAX];
    size_t consent_count;
};

/* Checks the request and the operator's consent, and performs the action. *ret points into *result. The errors are
 * listed in node/token/repair.h. */
MUST_CHECK int transfer_run(struct vault *v, const struct tokend_config *c, const struct msg_token_repair *m,
                            struct transfer_result *result, struct msg_token_repaired *ret, struct err *err);

#endif
