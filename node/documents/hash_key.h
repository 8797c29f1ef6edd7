/* hash_key: builds the key of a row in the store that consists of a prefix and a hash. */
#ifndef ENFILADE_NODE_DOCUMENTS_HASH_KEY_H
#define ENFILADE_NODE_DOCUMENTS_HASH_KEY_H

#include "common/base/abort_unless.h"
#include "common/crypto/hash.h"

#define HASH_KEY_MAX (16 + HASH_LEN)

/* Returns a view into `memory`. */
static inline struct bytes hash_key(const char *prefix, const uint8_t hash[HASH_LEN], uint8_t memory[HASH_KEY_MAX])
{
    const struct bytes start = bytes_str(prefix);
    ABORT_UNLESS(start.len + HASH_LEN <= HASH_KEY_MAX);

    memcpy(memory, start.p, start.len);
    memcpy(memory + start.len, hash, HASH_LEN);
    return BYTES(memory, start.len + HASH_LEN);
}

/* The same, with memory that lasts until the end of the enclosing block. */
#define HASH_KEY(prefix, hash) hash_key(prefix, hash, (uint8_t[HASH_KEY_MAX]){0})

#endif
