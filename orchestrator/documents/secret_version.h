/* secret_version: selects the version of a secret that a walk opens, or explains why there is none. */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_SECRET_VERSION_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_SECRET_VERSION_H

#include "orchestrator/documents/depot.h"

/* Returns the envelope on the shelf that has the wanted generation, or else the current one. Returns NULL if there is
 * none, if its owner has removed it, or if a server has sent a more current one that the shelf lacks, so that an old
 * value never stands in for a new one. The status may withdraw the result. */
struct document *secret_version_find(struct depot *d, const struct client_operation *wanted);

/* Returns true if a record or another envelope shows that this one is not current. */
bool secret_version_is_replaced(struct depot *d, const struct document *envelope);

/* Like secret_version_find, but the status must not withdraw the version.
 *
 * Errors: ERR_NOT_FOUND if the secret or version does not exist, or the secret was removed. ERR_REVOKED if the wanted
 * generation, or the envelope of an operation in client.yaml, is removed or withdrawn. ERR_DOCUMENTS if no server has
 * sent the version that a record makes current. The shelf's error if it refuses the current version. */
MUST_CHECK int secret_version_select(struct depot *d, const struct client_operation *wanted, struct document **ret,
                                     struct err *err);

#endif
