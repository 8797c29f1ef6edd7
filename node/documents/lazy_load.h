/* lazy_load: lets the shelf load envelopes, records and older policies from the store on demand
 * (common/documents/shelf_archive.h).
 *
 * It reads a few pages per document on the loop's thread, and each loaded document is verified again. It also limits
 * how much of the store each owner's envelopes may use. */
#ifndef ENFILADE_NODE_DOCUMENTS_LAZY_LOAD_H
#define ENFILADE_NODE_DOCUMENTS_LAZY_LOAD_H

#include "node/base/node.h"
#include "node/documents/notes.h"
#include "node/documents/record_admission.h"

#define LAZY_LOAD_OWNERS_MAX 16u /* owners of one id that are loaded for one answer */

void lazy_load_attach(struct node *n); /* Call this while the node's shelf is still new. */
/* For a start at which the store has more policy versions than fit on the shelf. Adds the newest version of each
 * policy that the status has not removed to *ret, and also any damaged record. Returns ERR_STORAGE or an error of
 * notes_add. */
MUST_CHECK int lazy_load_newest_policies(struct store_txn *t, const struct document *status, struct notes *ret);

#endif
