/* leaves: a spool, and the piece of it that was read last. */
#include "orchestrator/cli/audit/leaves.h"
#include <string.h>

int leaves_add(struct leaves *l, const uint8_t hash[HASH_LEN], struct err *err)
{
    TRY(spool_put(&l->spool, BYTES(hash, HASH_LEN), err));
    l->count++;
    return 0;
}

int leaves_get(struct leaves *l, uint64_t index, uint8_t ret[HASH_LEN], struct err *err)
{
    if (index >= l->count)
        return ERR_NOT_FOUND;
    if (index < l->ahead_from || index >= l->ahead_from + l->ahead_count) {
        size_t count = l->count - index < LEAVES_AHEAD ? (size_t)(l->count - index) : LEAVES_AHEAD;
        l->ahead_count = 0;
        TRY(spool_get(&l->spool, index * HASH_LEN, l->ahead, count * HASH_LEN, err));
        l->ahead_from = index;
        l->ahead_count = count;
    }
    memcpy(ret, l->ahead[index - l->ahead_from], HASH_LEN);
    return 0;
}

void leaves_cut(struct leaves *l, uint64_t count)
{
    l->count = count;
    l->ahead_count = 0;
    spool_cut(&l->spool, count * HASH_LEN);
}

void leaves_done(struct leaves *l)
{
    spool_done(&l->spool);
    l->count = l->ahead_count = 0;
}
