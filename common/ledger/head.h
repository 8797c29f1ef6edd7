/* head: identifies the state of a log by its size and root hash.
 *
 * A checkpoint (checkpoint.h) is a head together with the log's name and its author's signature. */
#ifndef ENFILADE_LEDGER_HEAD_H
#define ENFILADE_LEDGER_HEAD_H

#include "common/crypto/hash.h"
#include "common/ledger/checkpoint.h"
#include <string.h>

struct tree_head {
    uint64_t size;
    uint8_t root[HASH_LEN];
};

static inline struct tree_head checkpoint_head(const struct checkpoint *c)
{
    struct tree_head head = {.size = c->size};
    memcpy(head.root, c->root, HASH_LEN);
    return head;
}

static inline bool head_equal(const struct tree_head *a, const struct tree_head *b)
{
    return a->size == b->size && memcmp(a->root, b->root, HASH_LEN) == 0;
}

/* A mirror's result for a segment of entries. It is sent as SegmentAnswer.result. */
enum gossip_result {
    GOSSIP_STORED = 1, /* the entries were new; `size` is the size that the mirror now holds */
    GOSSIP_KNOWN,      /* the mirror already had them */
    GOSSIP_GAP,        /* they begin after the mirror's copy ends; send from `size` */
    GOSSIP_BAD,        /* they do not verify */
    GOSSIP_CONFLICT,   /* they verify, but do not continue the mirror's copy */
    GOSSIP_FROZEN,     /* the author is frozen */
    GOSSIP_BUSY,       /* retry after retry_after_ms */
    GOSSIP_UNKNOWN,    /* no such author in the roster */
};

#endif
