/* owner_key: the command `enfilade-tokend key`, which creates, protects or removes an owner's key in this token.
 *
 * Every operation is safe to run again after an interruption. A key can be created while the node serves, because a
 * worker that cannot find a key logs in again. It can also be given a weakest template then, because workers read its
 * rules before each use. Removing a key requires that tokend is stopped, since workers hold session copies. */
#ifndef ENFILADE_NODE_TOKEND_OWNER_KEY_H
#define ENFILADE_NODE_TOKEND_OWNER_KEY_H

#include "node/tokend/config.h"

struct owner_key_options { /* from the command line; NULL or false if not given */
    const char *use, *type, *owner, *policy, *id, *weakest;
    bool import, remove, change, unprotect;
};

/* Prints the public key as PEM on stdout, followed by the line "imported" for such a key, and what was done on stderr.
 * Errors: ERR_USAGE, ERR_BUSY, ERR_FULL, and those of vault_open. */
MUST_CHECK int owner_key_run(const struct tokend_config *c, const struct owner_key_options *o, struct err *err);

#endif
