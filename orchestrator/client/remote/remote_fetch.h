/* remote_fetch: fetches the documents that the nodes' Views list and the remote lacks. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_FETCH_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_FETCH_H

#include "orchestrator/client/remote/remote.h"

/* Roots above root_version_max are ignored, unless that is 0. A node that fails is not an error. The errors are those
 * of remote_cache_update. */
MUST_CHECK int remote_fetch_listed(struct remote *r, uint64_t root_version_max, struct err *err);
/* Returns whether the node has sent, or the remote already had, every document in the node's View. */
bool remote_fetch_is_complete(const struct remote *r, const struct remote_node *n);

#endif
