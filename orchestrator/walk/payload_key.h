/* payload_key: walks a chain, and derives the payload key from the stages' secrets.
 *
 * If a member has lied, it walks the chain again with other members. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_PAYLOAD_KEY_H
#define ENFILADE_ORCHESTRATOR_WALK_PAYLOAD_KEY_H

#include "orchestrator/walk/walk.h"

/* This function sets in->route and in->earlier itself. *last is the previous walk or NULL. On return, also after an
 * error, it is the newest walk, which owns the earlier ones. ret_key has one place for each
 * envelope, all NULL. If the chain has an input to sign or decrypt, *ret_key is the result of that operation. Errors:
 * those of walk_run, and ERR_COMMITMENT. */
MUST_CHECK int payload_key_obtain(const struct walk_inputs *in, struct walk **last, struct secret **ret_key,
                                  struct err *err);

#endif
