/* stored_parts: stores the parts of the inventory and the status, and those of their baselines
 * (common/documents/parts.h).
 *
 *   table STORE_DOCUMENTS
 *   "part/" ‖ hash                      an index or a part
 *   "parts/" ‖ type ‖ "/"               the hash of the index that the stored document names
 *   "parts/" ‖ type ‖ "/" ‖ "step"      the hash of the index that its baseline names */
#ifndef ENFILADE_NODE_STORED_PARTS_H
#define ENFILADE_NODE_STORED_PARTS_H

#include "node/base/node.h"

/* Call this in the transaction that stores d, as the newest document or as the baseline. It adds the new parts, and
 * deletes those that neither of the two names any more. With `repair`, it rewrites all parts, because a stored one
 * was damaged. It does nothing for other document types. */
MUST_CHECK int stored_parts_put(struct store_txn *t, const struct document *d, bool as_baseline, bool repair,
                                struct err *err);
/* Gives the shelf the parts of this note that are in the store or the documents directory. Call it before the loop
 * runs and before the note is offered. Returns false if the store lacks some of them. */
bool stored_parts_lend(const struct node *n, struct bytes note);

#endif
