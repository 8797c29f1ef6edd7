/* collateral_quota: limits how much owners add to the collateral, which everybody shares.
 *
 *   table STORE_DOCUMENTS
 *   "collateral-quota/" owner   u64be names ‖ u64be bytes that this owner has added
 *   "collateral-quota/"         the same for all owners
 *
 * The counts only grow, because a node does not record who sent an item. Renewing an item costs only what it has grown
 * by. */
#ifndef ENFILADE_NODE_COLLATERAL_COLLATERAL_QUOTA_H
#define ENFILADE_NODE_COLLATERAL_COLLATERAL_QUOTA_H

#include "common/collateral/collateral_set.h"
#include "node/base/node.h"

/* The parts of COLLATERAL_SET_NAMES_MAX and COLLATERAL_SET_BYTES_MAX that owners may use. */
#define COLLATERAL_DIVISOR_PER_OWNER 8u
#define COLLATERAL_DIVISOR_ALL_OWNERS 2u

struct collateral_quota {
    uint8_t owner[ED25519_PUBLIC_LEN];
    struct collateral_usage {
        uint64_t name_count, len;
    } own, all;
};

/* Reads the counts of q->owner. ERR_STORAGE. */
MUST_CHECK int collateral_quota_load(struct store *store, struct collateral_quota *q, struct err *err);
/* Counts an item that is about to be added to `set`. Returns ERR_QUOTA, and counts nothing, if it does not fit. */
MUST_CHECK int collateral_quota_take(struct collateral_quota *q, const struct collateral_set *set,
                                     const struct collateral_item *item, struct err *err);
/* Call it on the store's thread. ERR_STORAGE. */
MUST_CHECK int collateral_quota_save(struct store *store, const struct collateral_quota *q, struct err *err);

#endif
