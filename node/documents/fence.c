/* fence: stores the fences, and marks the documents that arrive behind one. */
#include "node/documents/fence.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "node/documents/envelope_store.h"
#include "node/documents/feed_store.h"
#include "node/documents/late_arrivals.h"
#include <inttypes.h>
#include <string.h>

/* It has only byte arrays, so it is its own encoding. */
struct fence_key {
    uint8_t kind, owner[ED25519_PUBLIC_LEN], id[ENVELOPE_ID_LEN];
};

static struct fence_key fence_key(const uint8_t *owner, const uint8_t *id)
{
    struct fence_key k = {.kind = 'f'};
    memcpy(k.owner, owner, sizeof(k.owner));
    memcpy(k.id, id, sizeof(k.id));
    return k;
}

int fence_read(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
               struct fence *ret)
{
    const struct fence_key key = fence_key(owner, id);
    struct cursor c;
    *ret = (struct fence){.records_below = 0};

    int rc = store_get(t, STORE_RESERVATIONS, BYTES_OF_VALUE(key), &c.left);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    return cursor_u64be(&c, &ret->records_below) == 0 && cursor_u64be(&c, &ret->values_below) == 0 ? 0 : ERR_STORAGE;
}

int fence_raise(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                struct fence wanted, struct err *err)
{
    const struct fence_key key = fence_key(owner, id);
    struct fence held;
    TRY(fence_read(t, owner, id, &held));
    if (wanted.records_below <= held.records_below && wanted.values_below <= held.values_below)
        return 0;

    uint8_t value[16];
    u64be_put(max_u64(wanted.records_below, held.records_below), value);
    u64be_put(max_u64(wanted.values_below, held.values_below), value + 8);
    return store_put(t, STORE_RESERVATIONS, BYTES_OF_VALUE(key), BYTES_OF(value), false, err);
}

/* Returns false for a resealed or repaired envelope, and for a renewal of a stored generation. */
static bool adds_value(struct store_txn *t, const struct document *envelope)
{
    struct envelope_record from = envelope_record_of(envelope), found;
    if (from.origin != 0 || envelope->envelope.repairs.count > 0)
        return false;

    from.issued_ms = UINT64_MAX;
    return envelope_store_seek(t, &from, &found) != 0 || !envelope_record_is_same_secret(&from, &found) ||
           found.generation != from.generation;
}

int fence_check(struct store_txn *t, const struct document *d, struct err *err)
{
    const bool is_record = d->type == DOCUMENT_RECORD;
    const struct fence_key key =
        is_record ? fence_key(d->record.owner, d->record.id) : fence_key(d->envelope.owner, d->envelope.id);
    struct fence fence;
    TRY(fence_read(t, key.owner, key.id, &fence));

    const uint64_t below = is_record ? fence.records_below : fence.values_below;
    struct feed_row stored;
    if (d->version >= below || feed_store_find(t, d->hash, &stored) == 0)
        return 0;
    if (!is_record && !adds_value(t, d))
        return 0;
    return err_set(err, ERR_STALE, "another command has reserved version %" PRIu64 " of this secret meanwhile", below);
}

int fence_note_arrival(struct store_txn *t, const struct document *d, struct err *err)
{
    int rc = fence_check(t, d, NULL);
    if (rc != ERR_STALE)
        return rc;
    return late_arrivals_add(t, d->hash, err);
}
