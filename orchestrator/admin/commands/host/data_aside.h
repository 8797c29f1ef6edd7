/* data_aside: fetches what other nodes have set aside and this host's store lacks.
 *
 * Nodes do not copy such documents from each other, so a node that has joined or was restored since has none. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_DATA_ASIDE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_DATA_ASIDE_H

#include "orchestrator/admin/remote/remote_batches.h"

/* Call it for each document that the store has set aside. `own` collects the hashes of those that need no fetching. */
void data_aside_add_own(struct buf *own, const struct shelf *shelf, const struct document *d);
/* Visits the other envelopes and records that at least two nodes have set aside. It sorts `own`. ERR_UNAVAILABLE. */
MUST_CHECK int data_aside_fetch(struct remote *r, struct buf *own, remote_envelope_visit visit, void *arg,
                                struct err *err);

#endif
