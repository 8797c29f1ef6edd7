/* remote_deltas: sends a long text as a delta (common/documents/delta.h), if all nodes can decode it. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_DELTAS_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_DELTAS_H

#include "orchestrator/client/remote/remote_connection.h"

/* Like remote_round_run. `text` is a field of the round's question, and is the same afterwards. If a node cannot decode
 * the delta, the round is repeated with the whole text. */
void remote_deltas_run(struct remote *r, const struct remote_round *round, struct bytes *text);

#endif
