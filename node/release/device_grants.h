/* device_grants: keeps one device from filling the table of grants.
 *
 * Nothing is counted while the table holds fewer than DEVICE_GRANTS_COUNT_FROM grants. Above that, a device is refused
 * once it has as many recent grants as the table has free slots. So a single busy device can use most of an idle node,
 * n busy devices leave 1/(n+1) of the table free, and a device without grants is refused only if the table is full.
 *
 *   table STORE_HOLDERS   u64be minute ‖ SHA-256 of the device's key   u64be grants in that minute
 *
 * This module reads no clock. */
#ifndef ENFILADE_NODE_RELEASE_DEVICE_GRANTS_H
#define ENFILADE_NODE_RELEASE_DEVICE_GRANTS_H

#include "node/release/grant.h"

#define DEVICE_GRANTS_COUNT_FROM (GRANT_MAX / 4)

/* Returns 0 if the device may have one more grant. Errors: ERR_FULL, ERR_STORAGE. */
MUST_CHECK int device_grants_check(struct store_txn *t, const uint8_t device[HASH_LEN], uint64_t now_ms,
                                   struct err *err);
/* Checks the same and counts the grant. Call it in the grant's transaction, before grant_create. */
MUST_CHECK int device_grants_add(struct store_txn *t, const uint8_t device[HASH_LEN], uint64_t now_ms, struct err *err);
/* Deletes up to GRANT_SWEEP_LOOK counters whose grants have expired. */
MUST_CHECK int device_grants_sweep(struct store_txn *t, uint64_t now_ms, unsigned *ret_deleted);

#endif
