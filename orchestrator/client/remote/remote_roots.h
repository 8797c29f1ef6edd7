/* remote_roots: fetches a chain of roots that is too long for one answer. It needs no login. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_ROOTS_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_ROOTS_H

#include "common/dial/root_pages.h"
#include "orchestrator/client/remote/remote_state.h"

/* Asks one node for its chain of roots from this version on. Nothing is verified, and after a failure the rest is
 * missing. The node's last answer and error are kept. Call root_pages_done afterwards. */
void remote_roots_fetch(struct remote *r, struct remote_node *n, uint64_t from, struct root_pages *ret);
/* If the node's last answer may lack some roots, fetches them and adds them to the candidates. */
void remote_roots_add_missing(struct remote *r, struct remote_node *n, struct remote_candidates *candidates);

#endif
