/* publish_check: the rules for envelopes and records that apply only to a Publish, and not to copies from other nodes.
 *
 * They protect owners from their own concurrent or outdated commands, and from each other. d is parsed, but need not be
 * verified. */
#ifndef ENFILADE_NODE_OPERATOR_PUBLISH_CHECK_H
#define ENFILADE_NODE_OPERATOR_PUBLISH_CHECK_H

#include "node/base/node.h"

/* An envelope is refused once its owner has this many envelopes and records, and a record at twice as many. That is
 * half of what a command can list, so one owner cannot make listing fail for everybody. */
#define PUBLISH_OWNED_MAX 1000000u

/* Before d is offered. ERR_STALE: it is behind a fence, or the node has a newer record. ERR_POLICY: it would replace a
 * key of the bridge. ERR_FULL: its owner has too many. ERR_STORAGE. */
MUST_CHECK int publish_check_before(const struct node *n, const struct document *d, struct err *err);
/* Once d is on disk. ERR_BUSY: it was stored behind a fence, so it must not be acknowledged. */
MUST_CHECK int publish_check_after(const struct node *n, const struct document *d, struct err *err);

#endif
