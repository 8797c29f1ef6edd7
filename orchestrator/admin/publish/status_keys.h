/* status_keys: recognises a status key that the network has removed.
 *
 * Such a key may be with a thief, with an operator who has left, or in the backups of a removed host. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_STATUS_KEYS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_STATUS_KEYS_H

#include "common/documents/shelf.h"

/* Does an earlier root on the shelf give the key the status role, and `root` does not? An administrator's key never
 * counts, because the network still trusts it with more, and may need it as a signer in each emergency. */
bool status_keys_was_removed(const struct shelf *s, const struct document *root, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Returns ERR_CONFIG if `next` gives such a key that role again. */
MUST_CHECK int status_keys_check_next(const struct shelf *s, const struct document *root, const struct document *next,
                                      struct err *err);

#endif
