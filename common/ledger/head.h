/* head: a log as nodes compare it: by its size and its root.
 *
 * A checkpoint (checkpoint.h) is a head with the log's name and its author's signature. */
#ifndef ENFILADE_LEDGER_HEAD_H
#define ENFILADE_LEDGER_HEAD_H

#include "common/crypto/hash.h"
#include <string.h>

struct tree_head {
    uint64_t size;
    uint8_t root[HASH_LEN];
};

static inline bool head_equal(const struct tree_head *a, const struct tree_head *b)
{
    return a->size == b->size && memcmp(a->root, b->root, HASH_LEN) == 0;
}

/* What a mirror made of entries under a head. On the wire: SegmentAnswer.result. */
enum gossip_result {
    GOSSIP_STORED = 1, /* was new; `size` is what is held now */
    GOSSIP_KNOWN,      /* was there already */
    GOSSIP_GAP,        /* begins after what is held: send from `size` */
    GOSSIP_BAD,        /* does not verify */
    GOSSIP_CONFLICT,   /* verifies, but is not a continuation of what is held */
    GOSSIP_FROZEN,     /* the author is frozen */
    GOSSIP_BUSY,       /* again after retry_after_ms */
    GOSSIP_UNKNOWN,    /* no such author in the roster */
};

#endif
