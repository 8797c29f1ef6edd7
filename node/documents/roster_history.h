/* roster_history: keeps every roster that this node has stored, because audits and repairs must know removed nodes.
 *
 *   table STORE_DOCUMENTS   "kept-roster/" ‖ u64be issued ‖ hash   the note
 *
 * These rows never make a roster current again. */
#ifndef ENFILADE_NODE_DOCUMENTS_ROSTER_HISTORY_H
#define ENFILADE_NODE_DOCUMENTS_ROSTER_HISTORY_H

#include "common/documents/past_nodes.h"
#include "node/store/store.h"

#define ROSTER_HISTORY_PREFIX "kept-roster/"
#define ROSTER_HISTORY_MAX 1024u /* beyond this, the oldest is deleted */

/* Call this in the transaction that stores `roster` under `key`, before it does so. The roster that is being
 * replaced is added too, because an older release may have stored it. ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int roster_history_put(struct store_txn *t, struct bytes key, const struct document *roster,
                                  struct err *err);
/* Adds a roster that is no longer current, unless the history is full. A replaced key of the roster role can
 * therefore not be used to displace real rosters. ERR_STORAGE. */
MUST_CHECK int roster_history_add_past(struct store_txn *t, const struct document *roster, struct err *err);
/* Visits the rosters, oldest first, until visit returns false. ERR_STORAGE. */
MUST_CHECK int roster_history_each(struct store_txn *t, bool (*visit)(void *arg, struct bytes note), void *arg);
/* The same in a transaction of its own, as past_nodes.each_roster for a struct node. */
MUST_CHECK int roster_history_read(void *node, past_roster_visit visit, void *arg);

#endif
