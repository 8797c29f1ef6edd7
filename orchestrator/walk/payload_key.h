/* payload_key: walks a chain, again around members that lie, and makes the payload's key of its stages' secrets. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_PAYLOAD_KEY_H
#define ENFILADE_ORCHESTRATOR_WALK_PAYLOAD_KEY_H

#include "orchestrator/walk/walk.h"

/* in's route and earlier are set here. *last: the walk before, or NULL; afterwards the newest, which holds those
 * before it, also after an error. Of a chain with an input, *ret_key is the result of the envelope's key. Errors:
 * walk_run's, ERR_COMMITMENT. */
MUST_CHECK int payload_key_obtain(const struct walk_inputs *in, struct walk **last, struct secret **ret_key,
                                  struct err *err);

#endif
