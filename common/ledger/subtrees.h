/* subtrees: divides a range of a log's entries into the largest full subtrees, whose hashes can replace them. */
#ifndef ENFILADE_LEDGER_SUBTREES_H
#define ENFILADE_LEDGER_SUBTREES_H

#include "common/crypto/merkle.h"

#define SUBTREES_MAX (2u * MERKLE_PROOF_MAX)

/* Returns the level of the first subtree of [from, to), which has 2^level entries. from < to. */
static inline unsigned subtrees_first_level(uint64_t from, uint64_t to)
{
    unsigned level = 0;
    while ((from >> level & 1) == 0 && (to - from) >> level > 1)
        level++;
    return level;
}

/* Extends the range to the size `to`. Returns false unless there is exactly one hash for each subtree. */
static inline bool subtrees_append(struct merkle_range *r, uint64_t to, struct bytes hashes)
{
    size_t at = 0;
    for (; r->size < to && to < MERKLE_SIZE_MAX && hashes.len - at >= HASH_LEN; at += HASH_LEN) {
        /* The subtree is a leaf of the tree that lacks the lower levels. */
        const unsigned level = subtrees_first_level(r->size, to);
        r->size >>= level;
        merkle_range_append(r, hashes.p + at, NULL, NULL);
        r->size <<= level;
    }
    return r->size == to && at == hashes.len;
}

#endif
