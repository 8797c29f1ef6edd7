/* publish_check: the rules for envelopes and records that apply only to a Publish, and not to copies from other nodes.
 *
 * They protect owners from their own concurrent or outdated commands, and from each other. d is parsed, but need not be
 * verified. */
#ifndef ENFILADE_NODE_OPERATOR_PUBLISH_CHECK_H
#define ENFILADE_NODE_OPERATOR_PUBLISH_CHECK_H

#include "node/base/node.h"

/* Envelopes and records of one owner. Twice as many, with a record for each envelope, are half of what a command lists.
 */
#define PUBLISH_OWNED_MAX 1000000u

/* Before d is offered. ERR_STALE: it is behind a fence, or the node has a newer record. ERR_POLICY: it would replace a
 * key of the bridge. ERR_FULL: its owner has too many. ERR_STORAGE. */
MUST_CHECK int publish_check_before(const struct node *n, const struct document *d, struct err *err);
/* Once d is on disk. ERR_BUSY: it was stored behind a fence, so it must not be acknowledged. */
MUST_CHECK int publish_check_after(const struct node *n, const struct document *d, struct err *err);

#endif
