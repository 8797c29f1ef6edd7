/* versions_incomplete: finds the stored versions, in whatever state, that have a share which must move. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_INCOMPLETE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_INCOMPLETE_H

#include "orchestrator/admin/versions/versions.h"

/* Returns a member of this effective envelope whose share must move under these documents, or NULL. */
const struct envelope_member *versions_incomplete_find(const struct document *envelope, const struct document *roster,
                                                       const struct document *status);

/* Have so many of its members left or been revoked that it can be neither opened nor repaired? */
bool versions_incomplete_is_lost(const struct shelf *shelf, const struct document *envelope);
#define VERSIONS_LOST "too few of the nodes that have its shares are left"

/* Visits one such version of each layout, for a report that is repeated often. It asks no node if none has ever left or
 * been revoked. Nor does it if it has found nothing before, with the same nodes and the same `current_digest`, which
 * stands for the current versions. It visits nothing while the nodes disagree about the layouts. */
void versions_incomplete_each(struct remote *r, const uint8_t current_digest[HASH_LEN],
                              void (*visit)(void *arg, const struct document *sample), void *arg);

#endif
