/* versions_cache: keeps the last listed envelope of each secret among the files of remote_files.h.
 *
 * A file is used only if it is the envelope that the nodes list now, and it is verified again each time. Unlike the
 * directory `envelopes`, which commands read offline, these files need not cover every secret. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_CACHE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_CACHE_H

#include "orchestrator/admin/remote/remote_batches.h"

/* Like remote_batches_fetch, but it downloads only what is not cached. */
MUST_CHECK int versions_cache_fetch(struct remote *r, const struct remote_envelope *wanted, size_t count,
                                    remote_envelope_visit visit, void *arg, struct err *err);
/* Deletes the envelopes of the secrets that are not in this complete list of one owner, or of all if owner is NULL. */
void versions_cache_prune(const struct remote *r, const uint8_t *owner, const struct remote_envelope *listed,
                          size_t count);

#endif
