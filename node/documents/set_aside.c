/* set_aside: encodes the rows, and counts their size. */
#include "node/documents/set_aside.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/documents/repair.h"
#include "node/documents/envelope_store.h"
#include "node/documents/record_store.h"
#include "node/documents/removals.h"
#include "node/store/store_rows.h"
#include <string.h>

#define ROW_PREFIX "aside/"
#define NOTE_PREFIX "aside-note/"

/* These structs have only byte arrays, so they are their own encoding. */
struct aside_key {
    uint8_t prefix[sizeof(ROW_PREFIX) - 1];
    struct set_aside_position at;
};
struct aside_value {
    uint8_t type, hash[HASH_LEN];
};

static struct aside_key row_key(const struct set_aside_position *at)
{
    struct aside_key k = {.at = *at};
    memcpy(k.prefix, ROW_PREFIX, sizeof(k.prefix));
    return k;
}

/* ---- reading */

struct set_aside_cursor set_aside_begin(const uint8_t *owner, const uint8_t *id)
{
    struct set_aside_cursor c = {.common_len = 0};
    if (owner != NULL) {
        memcpy(c.at.owner, owner, sizeof(c.at.owner));
        c.common_len += sizeof(c.at.owner);
    }
    if (id != NULL) {
        memcpy(c.at.id, id, sizeof(c.at.id));
        c.common_len += sizeof(c.at.id);
    }
    return c;
}

/* Returns a cursor just before the rows with this number. */
static struct set_aside_cursor begin_at(const struct document *d, uint64_t version)
{
    struct set_aside_cursor c = d->type == DOCUMENT_RECORD ? set_aside_begin(d->record.owner, d->record.id)
                                                           : set_aside_begin(d->envelope.owner, d->envelope.id);
    u64be_put(~version, c.at.version);
    return c;
}

int set_aside_next(struct store_txn *t, struct set_aside_cursor *c)
{
    struct aside_key key = row_key(&c->at);
    struct aside_value value;
    TRY(feed_store_next_key(t, &key, sizeof(key), sizeof(key.prefix) + c->common_len, &value, sizeof(value)));

    uint64_t inverted = 0;
    TRY(cursor_u64be(&(struct cursor){BYTES_OF(key.at.version)}, &inverted));
    c->at = key.at;
    c->row = (struct feed_row){.type = value.type, .version = ~inverted, .origin = feed_store_origin(t, value.hash)};
    memcpy(c->row.hash, value.hash, HASH_LEN);
    memcpy(c->row.owner, key.at.owner, sizeof(c->row.owner));
    memcpy(c->row.id, key.at.id, sizeof(c->row.id));
    return 0;
}

int set_aside_note(struct store_txn *t, const uint8_t hash[HASH_LEN], struct bytes *ret)
{
    return store_get(t, STORE_FEED, HASH_KEY(NOTE_PREFIX, hash), ret);
}

bool set_aside_has_generation(struct store_txn *t, const struct document *envelope)
{
    struct set_aside_cursor c = begin_at(envelope, envelope->version);
    return set_aside_next(t, &c) == 0 && c.row.version == envelope->version;
}

bool set_aside_is_new(struct store_txn *t, const struct document *envelope)
{
    const struct envelope *e = &envelope->envelope;
    const bool is_stored = envelope_store_has_generation(t, envelope, UINT64_MAX);
    return !is_stored && !set_aside_has_generation(t, envelope) &&
           !record_store_was_deleted(t, e->owner, e->id, secret_version_of(envelope));
}

/* ---- writing */

static int count(struct store_txn *t, const uint8_t *owner, size_t more, size_t less, struct err *err)
{
    TRY(envelope_store_count(t, owner, more, less, err));
    return removals_count(t, owner, more, less, err);
}

int set_aside_add(struct store_txn *t, const struct document *d, struct err *err)
{
    struct set_aside_position at = begin_at(d, d->version).at;
    struct aside_value value = {.type = (uint8_t)d->type};
    memcpy(at.hash, d->hash, sizeof(at.hash));
    memcpy(value.hash, d->hash, HASH_LEN);

    const struct aside_key key = row_key(&at);
    TRY(store_put(t, STORE_FEED, BYTES_OF_VALUE(key), BYTES_OF_VALUE(value), false, err));
    TRY(store_put(t, STORE_FEED, HASH_KEY(NOTE_PREFIX, d->hash), d->note, false, err));
    TRY(count(t, at.owner, d->note.len, 0, err));
    if (d->type == DOCUMENT_RECORD)
        return 0;

    struct feed_row row = {.type = DOCUMENT_NONE, .version = d->version, .origin = envelope_record_of(d).origin};
    memcpy(row.hash, d->hash, HASH_LEN);
    memcpy(row.owner, at.owner, sizeof(row.owner));
    memcpy(row.id, at.id, sizeof(row.id));
    return feed_store_add(t, &row, err);
}

static int replace(struct store_txn *t, const struct document *envelope, struct err *err)
{
    struct bytes before;
    TRY(set_aside_note(t, envelope->hash, &before));
    TRY(count(t, envelope->envelope.owner, envelope->note.len, before.len, err));
    return store_put(t, STORE_FEED, HASH_KEY(NOTE_PREFIX, envelope->hash), envelope->note, false, err);
}

int set_aside_merge(struct store_txn *t, const struct document *roster, const struct document *envelope,
                    struct err *err)
{
    struct bytes note;
    const int rc = set_aside_note(t, envelope->hash, &note);
    if (rc != 0 && rc != ERR_NOT_FOUND)
        return rc;

    const bool is_stored = rc == 0;
    CLEANUP_POINTER(document_unref) struct document *held = NULL, *joined = NULL;
    if (is_stored)
        TRY(document_parse_note(note, "store", &held, err));
    else
        TRY(repair_strip(envelope, &held, err));
    TRY(repair_merge(held, envelope, roster, false, &joined, err));

    if (!is_stored)
        return set_aside_add(t, joined != NULL ? joined : held, err);
    return joined != NULL ? replace(t, joined, err) : 0;
}

static int delete_row(struct store_txn *t, const struct set_aside_cursor *c, struct err *err)
{
    const struct aside_key key = row_key(&c->at);
    struct bytes note;
    TRY(set_aside_note(t, c->row.hash, &note));

    TRY(count(t, c->row.owner, 0, note.len, err));
    TRY(store_delete(t, STORE_FEED, BYTES_OF_VALUE(key)));
    TRY(store_delete(t, STORE_FEED, HASH_KEY(NOTE_PREFIX, c->row.hash)));
    return c->row.type == DOCUMENT_ENVELOPE ? feed_store_delete(t, c->row.hash) : 0;
}

static int delete_range(struct store_txn *t, const struct document *d, uint64_t lowest, uint64_t highest,
                        struct err *err)
{
    struct set_aside_cursor c = begin_at(d, highest);
    for (;;) {
        const int rc = set_aside_next(t, &c);
        if (rc != 0 || c.row.version < lowest)
            return rc == ERR_NOT_FOUND ? 0 : rc;
        TRY(delete_row(t, &c, err));
    }
}

int set_aside_settle(struct store_txn *t, const struct document *d, struct err *err)
{
    if (d->type == DOCUMENT_ENVELOPE)
        return delete_range(t, d, d->version, d->version, err);

    const struct owner_record *o = &d->record;
    const uint64_t closed_below = max_u64(o->bounds.removed_below, o->bounds.withdrawn_below);
    if (!o->destroys || !o->is_approved || closed_below == 0)
        return 0;
    return delete_range(t, d, 0, closed_below - 1, err);
}
