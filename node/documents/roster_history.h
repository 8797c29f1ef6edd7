/* roster_history: every roster that this node has stored. Auditors need them for the log keys of removed nodes.
 *
 *   table STORE_DOCUMENTS   "kept-roster/" ‖ u64be issued ‖ hash   the note
 *
 * None of them is ever in force again. Releases 0.1 and 0.2 ignore these rows. */
#ifndef ENFILADE_NODE_DOCUMENTS_ROSTER_HISTORY_H
#define ENFILADE_NODE_DOCUMENTS_ROSTER_HISTORY_H

#include "common/documents/document.h"
#include "node/store/store.h"

#define ROSTER_HISTORY_MAX 1024u /* then the oldest is deleted */

/* In the transaction that stores `roster` under `key`, and before that. The roster that it replaces there is kept too,
 * because an older release may have stored it. ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int roster_history_put(struct store_txn *t, struct bytes key, const struct document *roster,
                                  struct err *err);
/* Oldest first, until visit returns false. ERR_STORAGE. */
MUST_CHECK int roster_history_each(struct store_txn *t, bool (*visit)(void *arg, struct bytes note), void *arg);

#endif
