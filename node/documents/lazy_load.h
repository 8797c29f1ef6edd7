/* lazy_load: the store as the archive behind a node's shelf (common/documents/shelf_archive.h).
 *
 * Reads on the loop's thread, a few pages for each document; what comes back is verified again. */
#ifndef ENFILADE_NODE_DOCUMENTS_LAZY_LOAD_H
#define ENFILADE_NODE_DOCUMENTS_LAZY_LOAD_H

#include "node/base/node.h"
#include "node/documents/notes.h"

/* Parts of limits.store_gib that envelopes may take: an owner who sends without end shuts out only itself. */
#define STORE_DIVISOR_PER_OWNER 16u
#define STORE_DIVISOR_ALL_OWNERS 2u
#define LAZY_LOAD_OWNERS_MAX 16u /* of one id, in one answer */

MUST_CHECK int lazy_load_attach(struct node *n); /* to its shelf, which is new. ERR_NOMEM. */
/* For a start with more stored versions than a shelf holds: of each policy the newest, and what is damaged.
 * notes_add's errors, ERR_STORAGE. */
MUST_CHECK int lazy_load_newest_policies(struct store_txn *t, struct notes *ret);

#endif
