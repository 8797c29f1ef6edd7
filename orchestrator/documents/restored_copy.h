/* restored_copy: lets a workload leave a restored copy of its network, whose documents outrank those of the original.
 *
 * `documents` is the workload's directory of documents, in which `enfilade enroll` keeps each root that it pins. */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_RESTORED_COPY_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_RESTORED_COPY_H

#include "common/documents/shelf.h"

/* If `pinned` is the hash of a root from after a restore, finds the newest root from before that restore. */
bool restored_copy_find_earlier_root(const char *documents, const uint8_t pinned[HASH_LEN], uint8_t ret_hash[HASH_LEN]);
/* Deletes the saved documents that come from a restore which `network` has not been through. `state` may be NULL. */
MUST_CHECK int restored_copy_forget(const char *documents, const char *state, const struct shelf *network,
                                    bool *ret_had_any, struct err *err);

#endif
