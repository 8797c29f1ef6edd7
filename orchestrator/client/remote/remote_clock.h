/* remote_clock: compares this host's clock with the times that the nodes reported at the last remote_sync. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_CLOCK_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_CLOCK_H

#include "orchestrator/client/remote/remote.h"

/* Returns true if most of the nodes that answered have a time that differs from this host's by more than limit_ms. */
bool remote_clock_differs(const struct remote *r, uint64_t limit_ms);
/* Makes the remote work even if this host's clock is far from the nodes' time. It then refuses a node's certificate as
 * expired only if it had expired both by this clock and at the date of the newest status. The caller must not date
 * anything by a clock that differs. Returns true if the last sync missed a node or failed because of the time. */
bool remote_clock_tolerate(struct remote *r);

#endif
