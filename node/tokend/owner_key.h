/* owner_key: makes, protects or removes a key that an owner's envelope uses in this token.
 *
 * Each can be cut off anywhere and given again. A key can be made while the node serves: a worker that misses one logs
 * in anew. It can be given a weakest template then too: workers look for its rules before each use. For a removal
 * nothing may be served, since workers hold copies. */
#ifndef ENFILADE_NODE_TOKEND_OWNER_KEY_H
#define ENFILADE_NODE_TOKEND_OWNER_KEY_H

#include "node/tokend/config.h"

struct owner_key_options { /* as typed; NULL: not given */
    const char *use, *owner, *policy, *id, *remove, *weakest, *change, *unprotect;
};

/* Prints the public key as PEM, and on stderr what was done. ERR_USAGE, ERR_BUSY, ERR_FULL, and vault_open's. */
MUST_CHECK int owner_key_run(const struct tokend_config *c, const struct owner_key_options *o, struct err *err);

#endif
