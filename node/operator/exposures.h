/* exposures: the secrets and keys of this node that the owner key alone could move to a weaker template.
 *
 * An exposed generation of an envelope counts until it is withdrawn, also when it has expired or has a successor: its
 * owner can sign it again. The token knows its keys only by their ids, so the answer also has the envelopes with a
 * key, by which the asker names them. While no policy in force has templates, the answer is empty. */
#ifndef ENFILADE_OPERATOR_EXPOSURES_H
#define ENFILADE_OPERATOR_EXPOSURES_H

#include "node/base/node.h"

/* Answers with a message EXPOSURES, or an error; once, on the loop, and never from inside this call. ERR_NOMEM,
 * ERR_BUSY. */
typedef void (*exposures_done)(void *arg, const struct message *answer, const struct err *err);
MUST_CHECK int exposures_find(const struct node *n, exposures_done done, void *arg);

#endif
