/* remote_busy: tells a caller that polls whether the nodes want fewer requests. remote_connection.c implements it. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_BUSY_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_BUSY_H

#include "orchestrator/client/remote/remote.h"

/* Returns true if a node has answered Busy or turned a connection away in the last span_ms, and no majority was free
 * of that and of errors. */
bool remote_was_busy(const struct remote *r, uint64_t span_ms);

#endif
