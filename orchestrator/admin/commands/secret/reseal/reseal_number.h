/* reseal_number: reserves the number of a resealed envelope, so that it does not take the place of a newer value. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_RESEAL_RESEAL_NUMBER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_RESEAL_RESEAL_NUMBER_H

#include "orchestrator/admin/remote/remote.h"

/* If the new envelope names its origin, any free number is safe. Otherwise the highest generation is current, and only
 * the number directly after `old` is certain to be below every later put. If that is taken, this waits briefly for the
 * put that may have it, and then goes on with a warning. The caller must then check that `old` is still current.
 *
 * Errors: ERR_BUSY (there is a newer version, so start again), ERR_REVOKED (the owner has asked for a withdrawal), and
 * those of remote_reserve. */
MUST_CHECK int reseal_number_reserve(struct remote *r, const struct envelope *old, bool has_origin,
                                     uint64_t *ret_number, struct err *err);

#endif
