/* device_grants: each device's share of the table of grants.
 *
 * While the table is roomy nothing is counted, and a grant writes nothing here. Once it is crowded a
 * device gets no more grants than there are places left free. So one busy device may use most of an
 * idle node, n of them leave an (n+1)th, and one that has had none is refused only by a full table.
 *
 *   table STORE_HOLDERS   u64be minute ‖ SHA-256 of the device's key   u64be grants in that minute
 *
 * No clock: time is passed in. */
#ifndef ENFILADE_NODE_RELEASE_DEVICE_GRANTS_H
#define ENFILADE_NODE_RELEASE_DEVICE_GRANTS_H

#include "node/release/grant.h"

#define DEVICE_GRANTS_COUNT_FROM (GRANT_MAX / 4)

/* May this device have one more grant? ERR_FULL, ERR_STORAGE. */
MUST_CHECK int device_grants_check(struct store_txn *t, const uint8_t device[HASH_LEN], uint64_t now_ms,
                                   struct err *err);
/* Checks and counts, in the grant's transaction and before grant_create. */
MUST_CHECK int device_grants_add(struct store_txn *t, const uint8_t device[HASH_LEN], uint64_t now_ms, struct err *err);
/* Deletes up to GRANT_SWEEP_LOOK counts whose grants are gone. */
MUST_CHECK int device_grants_sweep(struct store_txn *t, uint64_t now_ms, unsigned *ret_deleted);

#endif
