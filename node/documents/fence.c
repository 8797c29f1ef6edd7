/* fence: stores the fences, and marks the documents that arrive behind one. */
#include "node/documents/fence.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "node/documents/envelope_store.h"
#include "node/documents/feed_store.h"
#include "node/documents/late_arrivals.h"
#include "node/store/store_rows.h"
#include <inttypes.h>
#include <string.h>

#define FENCE_KEY(owner, id) STORE_KEY(bytes_str("f"), BYTES(owner, ED25519_PUBLIC_LEN), BYTES(id, ENVELOPE_ID_LEN))

int fence_read(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
               struct fence *ret)
{
    uint64_t numbers[2];
    const int rc = store_get_numbers(t, STORE_RESERVATIONS, FENCE_KEY(owner, id), numbers, 2);
    *ret = (struct fence){.records_below = numbers[0], .values_below = numbers[1]};
    return rc;
}

int fence_raise(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                struct fence wanted, struct err *err)
{
    struct fence held;
    TRY(fence_read(t, owner, id, &held));
    if (wanted.records_below <= held.records_below && wanted.values_below <= held.values_below)
        return 0;

    const uint64_t numbers[] = {max_u64(wanted.records_below, held.records_below),
                                max_u64(wanted.values_below, held.values_below)};
    return store_put_numbers(t, STORE_RESERVATIONS, FENCE_KEY(owner, id), numbers, 2, err);
}

/* Returns false for a resealed or repaired envelope, and for a renewal of a stored generation. */
static bool adds_value(struct store_txn *t, const struct document *envelope)
{
    if (envelope_record_of(envelope).origin != 0 || envelope->envelope.repairs.count > 0)
        return false;
    return !envelope_store_has_generation(t, envelope, UINT64_MAX);
}

int fence_check(struct store_txn *t, const struct document *d, struct err *err)
{
    const bool is_record = d->type == DOCUMENT_RECORD;
    const uint8_t *owner = is_record ? d->record.owner : d->envelope.owner;
    const uint8_t *id = is_record ? d->record.id : d->envelope.id;
    struct fence fence;
    TRY(fence_read(t, owner, id, &fence));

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
