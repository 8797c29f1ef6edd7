/* seal_connected: what `seal` asks of the nodes before it signs an envelope. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_SEAL_SEAL_CONNECTED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_SEAL_SEAL_CONNECTED_H

#include "orchestrator/admin/commands/secret/seal/seal_target.h"
#include "orchestrator/client/remote/remote.h"

/* Reserves the target's generation, or a higher one if an earlier attempt has used up that number, and describes what
 * the envelope replaces. ERR_USAGE: the nodes already have this generation or a later one, or it is withdrawn. */
MUST_CHECK int seal_connected_reserve(struct remote *r, const uint8_t owner[ED25519_PUBLIC_LEN],
                                      struct seal_target *target, struct err *err);

#endif
