/* versions_lists: finds the secrets that a status has withdrawn, which the nodes' ordinary lists leave out. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_LISTS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_LISTS_H

#include "orchestrator/admin/remote/remote_envelopes.h"

/* *ret gets one entry for each secret whose current version is closed by a status, and not by its owner.
 * *ret_older_count counts the other secrets that have such a version. `owner` may be NULL, and `prefix` may be "".
 *
 * The nodes are asked only if a status may have withdrawals. Call remote_envelopes_done in any case. Errors: those of
 * remote_envelopes_list. */
MUST_CHECK int versions_lists_withdrawn(struct remote *r, const uint8_t *owner, const char *prefix,
                                        struct remote_envelopes *ret, size_t *ret_older_count, struct err *err);

#endif
