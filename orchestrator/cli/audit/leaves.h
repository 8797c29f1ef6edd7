/* leaves: a list of hashes on the disk, so that a log of months is no matter of memory. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_LEAVES_H
#define ENFILADE_ORCHESTRATOR_CLI_LEAVES_H

#include "common/crypto/hash.h"
#include "orchestrator/cli/audit/spool.h"

#define LEAVES_AHEAD 256u

struct leaves { /* {0} is an empty one */
    struct spool spool;
    uint64_t count;
    uint64_t ahead_from, ahead_count; /* those that were read last */
    uint8_t ahead[LEAVES_AHEAD][HASH_LEN];
};

/* ERR_IO. */
MUST_CHECK int leaves_add(struct leaves *l, const uint8_t hash[HASH_LEN], struct err *err);
/* Fastest in order. ERR_NOT_FOUND, ERR_IO. */
MUST_CHECK int leaves_get(struct leaves *l, uint64_t index, uint8_t ret[HASH_LEN], struct err *err);
void leaves_cut(struct leaves *l, uint64_t count); /* only the first `count` stay */
void leaves_done(struct leaves *l);

#endif
