/* import_aside: stores a document or a hold that a backup has from documents/set_aside.h, in the same state.
 *
 * Nodes do not copy these from each other, so only the node's operator can bring them back. */
#ifndef ENFILADE_NODE_OPERATOR_IMPORT_ASIDE_H
#define ENFILADE_NODE_OPERATOR_IMPORT_ASIDE_H

#include "node/base/caller.h"
#include "node/base/node.h"

/* Returns true for a Publish from the control socket that has DATA_EXPORT_ASIDE_MARK and one further text. */
bool import_aside_is_requested(const struct caller *who, const struct msg_publish *m);
/* Has the contract of caller_handler, and replies with Published. The second outcome has the code 0 if the node has
 * the text or needs it no longer, and the text "new" if the node lacked the document. ERR_BUSY, ERR_NOMEM. */
MUST_CHECK int import_aside_start(struct node *n, const struct msg_publish *m, caller_reply reply, void *arg);

#endif
