/* recall: the store as the archive behind a node's shelf (common/documents/shelf_archive.h).
 *
 * Reads on the loop's thread, a few pages for each document; what comes back is verified again. */
#ifndef ENFILADE_NODE_RECALL_H
#define ENFILADE_NODE_RECALL_H

#include "node/base/node.h"
#include "node/documents/notes.h"

/* Parts of limits.store_gib that envelopes may take: an owner who sends without end shuts out only itself. */
#define RECALL_OWNER_PART 16u
#define RECALL_ALL_PART 2u
#define RECALL_OWNERS_MAX 16u /* of one id, in one answer */

MUST_CHECK int recall_attach(struct node *n); /* to its shelf, which is new. ERR_NOMEM. */
/* For a start with more stored versions than a shelf holds: of each policy the newest, and what is damaged.
 * notes_add's errors, ERR_STORAGE. */
MUST_CHECK int recall_newest_policies(struct store_txn *t, struct notes *ret);

#endif
