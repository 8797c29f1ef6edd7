/* pruned: hashes off the wire to a compact range; what PRUNE entries say. */
#include "common/ledger/pruned.h"
#include "common/base/cleanup.h"
#include "common/ledger/entry.h"
#include <string.h>

bool pruned_range(const struct msg_hash *hashes, size_t count, uint64_t size, struct merkle_range *ret)
{
    merkle_range_init(ret);
    if (size == 0 || size % PRUNED_TILE != 0 || count > PRUNED_RANGE_MAX || count != (size_t)__builtin_popcountll(size))
        return false;
    for (; ret->count < count; ret->count++) {
        if (hashes[ret->count].hash.len != HASH_LEN)
            return false;
        memcpy(ret->hash[ret->count], hashes[ret->count].hash.p, HASH_LEN);
    }
    ret->size = size;
    return true;
}

/* The first field of an entry is its type, in canonical bytes. */
bool pruned_is_said(struct bytes entry)
{
    return entry.len >= 2 && entry.p[0] == 0x08 && entry.p[1] == ENTRY_PRUNE;
}

int pruned_said(struct bytes entry, uint64_t *io_minimum, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    if (!pruned_is_said(entry))
        return 0;
    TRY(entry_parse(entry, &m, err));
    if (m->entry.minimum > *io_minimum)
        *io_minimum = m->entry.minimum;
    return 0;
}
