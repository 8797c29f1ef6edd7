/* fence: keeps a node from acknowledging a lower number of a secret after it has granted a conditional reservation.
 *
 * The writer of that reservation reads the secret afterwards. It has therefore seen every lower number that this node
 * ever acknowledges (tests/models/versions.pml). Resealed envelopes and renewals add no value, and are never fenced.
 * The functions run on any thread, in the caller's transaction.
 *
 *   table STORE_RESERVATIONS
 *   'f' ‖ owner ‖ id   struct fence, as two u64be
 */
#ifndef ENFILADE_NODE_DOCUMENTS_FENCE_H
#define ENFILADE_NODE_DOCUMENTS_FENCE_H

#include "common/documents/types.h"
#include "node/store/store.h"

struct fence {
    uint64_t records_below, values_below;
};

MUST_CHECK int fence_read(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                          const uint8_t id[ENVELOPE_ID_LEN], struct fence *ret);
/* Raises each number that is lower. */
MUST_CHECK int fence_raise(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                           const uint8_t id[ENVELOPE_ID_LEN], struct fence wanted, struct err *err);

/* Returns ERR_STALE if this envelope or record is not stored, and a fence is above its number. */
MUST_CHECK int fence_check(struct store_txn *t, const struct document *d, struct err *err);
/* Call this just before an envelope or record is stored. It adds to late_arrivals.h. */
MUST_CHECK int fence_note_arrival(struct store_txn *t, const struct document *d, struct err *err);

#endif
