/* exposures: finds the secrets and token keys on this node that their owner's key alone could move to a weaker
 * template.
 *
 * An exposed generation of an envelope counts until it is withdrawn. It counts even after it has expired or been
 * replaced, because its owner can sign it again. The token knows its keys only by their ids, so the answer also
 * lists the envelopes that name a key, and the caller matches the two. The answer is empty while no current policy
 * has templates. */
#ifndef ENFILADE_OPERATOR_EXPOSURES_H
#define ENFILADE_OPERATOR_EXPOSURES_H

#include "node/base/node.h"

/* Calls done with an Exposures message or an error. done runs once, on the loop, and never from inside this call.
 * ERR_NOMEM, ERR_BUSY. */
typedef void (*exposures_done)(void *arg, const struct message *answer, const struct err *err);
MUST_CHECK int exposures_find(const struct node *n, exposures_done done, void *arg);

#endif
