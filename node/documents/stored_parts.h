/* stored_parts: the parts of the stored inventory and status, and of their steps (common/documents/parts.h).
 *
 * In the table of documents:   "part/" ‖ hash           an index or a part
 *                              "parts/" ‖ type ‖ "/"    the hash of the index that the stored document names
 *                              the same ‖ "step"        and that its step names */
#ifndef ENFILADE_NODE_STORED_PARTS_H
#define ENFILADE_NODE_STORED_PARTS_H

#include "node/base/node.h"

/* In the transaction that stores d as the newest or as the step: adds the parts that are new, and deletes those that
 * neither names any more. mends: all are written, since a stored one was damaged. Does nothing for other types. */
MUST_CHECK int stored_parts_put(struct store_txn *t, const struct document *d, bool as_step, bool mends,
                                struct err *err);
/* Before the loop runs, and before this note is offered: lends the shelf what store and folder have of its parts.
 * False: the store lacks some. */
bool stored_parts_lend(const struct node *n, struct bytes note);

#endif
