/* publish_check: compares a published envelope or record with what the store holds of its secret. */
#include "node/operator/publish_check.h"
#include "common/base/cleanup.h"
#include "common/documents/secret_kind.h"
#include "node/documents/fence.h"
#include "node/documents/late_arrivals.h"
#include "node/documents/record_store.h"
#include "node/documents/set_aside.h"
#include <inttypes.h>

static int check_owned(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN], uint64_t max, struct err *err)
{
    uint64_t count = 0;
    TRY(envelope_store_owned(t, owner, &count));
    if (count >= max)
        return err_set(
            err, ERR_FULL,
            "its owner has %" PRIu64 " envelopes and records; destroy old versions, or use another owner key", count);
    return 0;
}

static int check_record(struct store_txn *t, const struct document *record, struct err *err)
{
    struct stored_state stored;
    TRY(record_store_state(t, record->record.owner, record->record.id, &stored));
    if (record->version < stored.state.number)
        return err_set(err, ERR_STALE, "the node has record %" PRIu64 " of this secret", stored.state.number);
    if (stored.state.number != 0)
        return 0;
    return check_owned(t, record->record.owner, UINT64_C(2) * PUBLISH_OWNED_MAX, err);
}

/* A secret that holds a bridge's key must never change. */
static int check_bridge_key(struct store_txn *t, const struct document *d, struct err *err)
{
    const struct envelope *e = &d->envelope;
    if (secret_kind_id_in(e->secret_name) == NULL || secret_kind_of(e) == SECRET_KIND_DECRYPTING)
        return 0;

    struct envelope_record newest;
    const bool replaces =
        envelope_store_find(t, e->owner, e->id, UINT64_MAX, UINT64_MAX, &newest) == 0 && newest.generation < d->version;
    struct bytes note;
    if (!replaces || envelope_store_note(t, newest.hash, &note) != 0)
        return 0;

    CLEANUP_POINTER(document_unref) struct document *held = NULL;
    const bool is_key = document_parse_note(note, "store", &held, NULL) == 0 &&
                        secret_kind_of(&held->envelope) == SECRET_KIND_DECRYPTING;
    if (is_key)
        return err_set(err, ERR_POLICY, "%s is a key of the bridge, and cannot be overwritten", e->secret_name);
    return 0;
}

static int check_before(struct store_txn *t, const struct document *d, struct err *err)
{
    if (d->type == DOCUMENT_RECORD)
        TRY(check_record(t, d, err));
    else
        TRY(check_bridge_key(t, d, err));

    if (d->type == DOCUMENT_ENVELOPE && !envelope_store_has(t, d->hash))
        TRY(check_owned(t, d->envelope.owner, PUBLISH_OWNED_MAX, err));

    const bool is_adoption = d->type == DOCUMENT_ENVELOPE && set_aside_has_generation(t, d);
    if (is_adoption) /* like a renewal, it adds no value */
        return 0;
    return fence_check(t, d, err);
}

int publish_check_before(const struct node *n, const struct document *d, struct err *err)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    int rc = store_begin(n->store, false, &t, NULL);
    if (rc == 0)
        rc = check_before(t, d, err);
    return err_complete(err, rc);
}

int publish_check_after(const struct node *n, const struct document *d, struct err *err)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    if (d->type == DOCUMENT_ENVELOPE && d->envelope.repairs.count > 0)
        return 0;

    bool is_late = store_begin(n->store, false, &t, NULL) != 0 || late_arrivals_has(t, d->hash);
    if (is_late)
        return err_set(err, ERR_BUSY, "the node stored it only after another command had reserved a higher version");
    return 0;
}
