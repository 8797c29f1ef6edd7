/* publish: passes the documents of a Publish message to the intake, and reports the outcome of each. */
#ifndef ENFILADE_NODE_OPERATOR_PUBLISH_H
#define ENFILADE_NODE_OPERATOR_PUBLISH_H

#include "node/base/caller.h"
#include "node/release/session.h"

/* Has the contract of caller_handler, and replies with Published. An outcome is 0 once that document is on the disk,
 * whether or not it was new. It is ERR_STALE if the node has a newer one. The outcome of a part is always 0, because
 * its document fails without it. What the control socket sends counts as a copy from another node, so that a
 * backup can bring expired envelopes and older policies and rosters back. If a status key sends a status
 * together with documents that it names, and one of them is refused, all get that outcome and none is stored. ERR_BUSY,
 * ERR_NOMEM. */
MUST_CHECK int publish_start(struct session_host *host, const struct msg_publish *m, const struct caller *who,
                             caller_reply reply, void *arg);

#endif
