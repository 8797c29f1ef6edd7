/* leaves: the leaf hashes of a log, in a file without a name, so that a log of months is no matter of memory. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_LEAVES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_LEAVES_H

#include "common/crypto/hash.h"

struct leaves { /* {0} is an empty one */
    uint8_t (*at)[HASH_LEN];
    uint64_t room; /* how many there may be; the file is below $TMPDIR, else /tmp */
};

/* Room for `count` at least; at[] may move. ERR_IO when the folder has not enough. */
MUST_CHECK int leaves_reserve(struct leaves *l, uint64_t count, struct err *err);
void leaves_done(struct leaves *l);

#endif
