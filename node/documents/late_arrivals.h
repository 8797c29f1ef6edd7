/* late_arrivals: remembers the envelopes and records that were stored behind a fence (fence.h).
 *
 * That happens when they come from another node's feed, for example. The node never acknowledges them to a command.
 * The functions run on any thread, in the caller's transaction.
 *
 *   table STORE_RESERVATIONS   'l' ‖ hash   empty */
#ifndef ENFILADE_NODE_DOCUMENTS_LATE_ARRIVALS_H
#define ENFILADE_NODE_DOCUMENTS_LATE_ARRIVALS_H

#include "common/documents/types.h"
#include "node/store/store.h"

MUST_CHECK int late_arrivals_add(struct store_txn *t, const uint8_t hash[HASH_LEN], struct err *err);
/* Call this when an envelope or record is deleted. A missing row is no error. */
MUST_CHECK int late_arrivals_forget(struct store_txn *t, const uint8_t hash[HASH_LEN]);
bool late_arrivals_has(struct store_txn *t, const uint8_t hash[HASH_LEN]); /* also true after an error */

#endif
