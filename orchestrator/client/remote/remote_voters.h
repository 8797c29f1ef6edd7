/* remote_voters: decides which nodes count towards a majority, and how large that is (tests/models/votes.pml).
 *
 * A majority is more than half of the roster, whatever the status revokes. Revoked nodes do not vote
 * on secrets. They do vote on the network's own documents, because the status key could otherwise prevent its
 * replacement. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_VOTERS_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_VOTERS_H

#include "orchestrator/client/remote/remote.h"

/* Sets each node's is_voter, and the remote's voter_count and majority, from its documents. */
void remote_voters_count(struct remote *r);
/* Says whether revoked nodes vote from now on. A new remote leaves them out. */
void remote_voters_include_revoked(struct remote *r, bool are_included);
bool remote_voters_is_revoked(const struct remote *r, const struct remote_node *n);

#endif
