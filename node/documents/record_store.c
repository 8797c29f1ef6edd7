/* record_store: encodes the rows of records, and reads a secret's versions from the newest down. */
#include "node/documents/record_store.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/documents/owner_record.h"
#include "node/documents/fence.h"
#include "node/documents/late_arrivals.h"
#include "node/documents/record_history.h"
#include "node/documents/secret_index.h"
#include "node/store/store_rows.h"
#include <string.h>

#define NOTE_PREFIX "record/"
#define STATE_KEY(owner, id)                                                                                           \
    STORE_KEY(bytes_str("state/"), BYTES(id, ENVELOPE_ID_LEN), BYTES(owner, ED25519_PUBLIC_LEN))
#define SLOT_NEWEST 'n'
#define SLOT_APPROVED 'a'
#define STATE_NUMBERS 8u

/* These structs have only byte arrays, so they are their own encoding. */
struct note_row_key {
    uint8_t prefix[sizeof(NOTE_PREFIX) - 1], id[ENVELOPE_ID_LEN], owner[ED25519_PUBLIC_LEN], slot;
};
struct state_value {
    uint8_t hash[HASH_LEN], numbers[STATE_NUMBERS][8];
};

static struct note_row_key note_key(const uint8_t *owner, const uint8_t *id, uint8_t slot)
{
    struct note_row_key k = {.slot = slot};
    memcpy(k.prefix, NOTE_PREFIX, sizeof(k.prefix));
    memcpy(k.id, id, sizeof(k.id));
    memcpy(k.owner, owner, sizeof(k.owner));
    return k;
}

/* ---- the state */

static uint64_t *state_number(struct stored_state *s, size_t index)
{
    uint64_t *const numbers[STATE_NUMBERS] = {&s->state.number,
                                              &s->state.bounds.withdrawn_below,
                                              &s->state.bounds.removed_below,
                                              &s->state.current,
                                              &s->state.as_of,
                                              &s->deleted_below,
                                              &s->destroyed.withdrawn_below,
                                              &s->destroyed.removed_below};
    return numbers[index];
}

int record_store_state(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                       struct stored_state *ret)
{
    struct cursor c;
    *ret = (struct stored_state){.deleted_below = 0};

    int rc = store_get(t, STORE_DOCUMENTS, STATE_KEY(owner, id), &c.left);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    if (c.left.len != sizeof(struct state_value))
        return ERR_STORAGE;

    TRY(cursor_copy(&c, ret->hash, HASH_LEN));
    for (size_t i = 0; i < STATE_NUMBERS; i++)
        TRY(cursor_u64be(&c, state_number(ret, i)));
    return 0;
}

static int put_state(struct store_txn *t, const uint8_t *owner, const uint8_t *id, struct stored_state *s,
                     struct err *err)
{
    struct state_value value;
    memcpy(value.hash, s->hash, HASH_LEN);
    for (size_t i = 0; i < STATE_NUMBERS; i++)
        u64be_put(*state_number(s, i), value.numbers[i]);
    return store_put(t, STORE_DOCUMENTS, STATE_KEY(owner, id), BYTES_OF_VALUE(value), false, err);
}

int record_store_raise_deleted(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                               const uint8_t id[ENVELOPE_ID_LEN], uint64_t below, struct err *err)
{
    struct stored_state s;
    TRY(record_store_state(t, owner, id, &s));
    if (below <= s.deleted_below)
        return 0;

    s.deleted_below = below;
    return put_state(t, owner, id, &s, err);
}

/* ---- notes */

/* Returns ERR_NOT_FOUND if the slot is empty. */
static int read_slot(struct store_txn *t, struct note_row_key key, struct bytes *ret_note, uint8_t ret_hash[HASH_LEN])
{
    TRY(store_get(t, STORE_DOCUMENTS, BYTES_OF_VALUE(key), ret_note));
    return note_hash(*ret_note, ret_hash, NULL) == 0 ? 0 : ERR_STORAGE;
}

int record_store_note(struct store_txn *t, const uint8_t hash[HASH_LEN], struct bytes *ret)
{
    static const uint8_t slots[] = {SLOT_NEWEST, SLOT_APPROVED};
    struct feed_row row;
    uint8_t stored[HASH_LEN];
    TRY(feed_store_find(t, hash, &row));

    for (size_t i = 0; i < sizeof(slots); i++)
        if (read_slot(t, note_key(row.owner, row.id, slots[i]), ret, stored) == 0 && hash_equal(stored, hash))
            return 0;
    return ERR_NOT_FOUND;
}

int record_store_newest(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                        struct document **ret)
{
    const struct note_row_key key = note_key(owner, id, SLOT_NEWEST);
    struct bytes note;
    TRY(store_get(t, STORE_DOCUMENTS, BYTES_OF_VALUE(key), &note));
    return document_parse_note(note, "store", ret, NULL) == 0 ? 0 : ERR_STORAGE;
}

struct note_scan {
    struct note_row_key from;
    struct bytes *notes;
    size_t count, max;
};

static bool on_note(void *arg, struct bytes key, struct bytes value)
{
    struct note_scan *s = arg;
    if (key.len != sizeof(s->from) || memcmp(key.p, &s->from, offsetof(struct note_row_key, owner)) != 0)
        return false;
    if (key.p[key.len - 1] == SLOT_NEWEST)
        s->notes[s->count++] = value;
    return s->count < s->max;
}

size_t record_store_notes_of(struct store_txn *t, const uint8_t id[ENVELOPE_ID_LEN], struct bytes *ret, size_t max)
{
    static const uint8_t first_owner[ED25519_PUBLIC_LEN];
    struct note_scan s = {.from = note_key(first_owner, id, 0), .notes = ret, .max = max};
    return store_scan(t, STORE_DOCUMENTS, BYTES_OF_VALUE(s.from), on_note, &s) == 0 ? s.count : 0;
}

/* The note that was there loses its row in the feed, unless the other slot has it too. A damaged one is
 * replaced like any other. */
static int put_slot(struct store_txn *t, const struct document *record, uint8_t slot, struct err *err)
{
    const struct owner_record *o = &record->record;
    const struct note_row_key key = note_key(o->owner, o->id, slot);
    struct bytes old = BYTES_NONE, kept;
    uint8_t old_hash[HASH_LEN];
    int rc = read_slot(t, key, &old, old_hash);
    if (store_is_dead(t))
        return rc;

    TRY(envelope_store_count(t, o->owner, record->note.len, old.len, err));
    TRY(store_put(t, STORE_DOCUMENTS, BYTES_OF_VALUE(key), record->note, false, err));

    if (rc != 0 || record_store_note(t, old_hash, &kept) != ERR_NOT_FOUND)
        return 0;
    TRY(late_arrivals_forget(t, old_hash));
    return feed_store_delete(t, old_hash);
}

static struct feed_row row_of(const struct document *record)
{
    struct feed_row row = {.type = DOCUMENT_RECORD, .version = record->version};
    memcpy(row.hash, record->hash, HASH_LEN);
    memcpy(row.owner, record->record.owner, sizeof(row.owner));
    memcpy(row.id, record->record.id, sizeof(row.id));
    return row;
}

int record_store_put(struct store_txn *t, const struct document *record, struct err *err)
{
    const struct owner_record *o = &record->record;
    struct stored_state s;
    TRY(record_store_state(t, o->owner, o->id, &s));
    if (record->version < s.state.number)
        return 0;

    TRY(fence_note_arrival(t, record, err));
    if (o->is_approved)
        TRY(put_slot(t, record, SLOT_APPROVED, err));
    TRY(put_slot(t, record, SLOT_NEWEST, err));

    TRY(secret_state_read(NULL, record, o->owner, o->id, &s.state, err));
    memcpy(s.hash, record->hash, HASH_LEN);
    if (o->destroys && o->is_approved)
        s.destroyed = o->bounds;
    TRY(put_state(t, o->owner, o->id, &s, err));

    const struct feed_row row = row_of(record);
    TRY(feed_store_add(t, &row, err));
    TRY(secret_index_put_name(t, &row, bytes_str(o->secret_name), err));
    return secret_index_put_record(t, &row, err);
}

/* ---- earlier records */

/* Another node's feed may bring an earlier record, which decides nothing about what the hold closes. Neither does a new
 * owner, because the administrators alone can appoint one. */
static bool ends_hold(const struct document *record, struct record_hold hold)
{
    const bool is_later = record->version > hold.number || record->issued_ms > hold.root_issued_ms;
    return is_later && record->signed_by.role != TEAM_NEW_OWNER;
}

int record_store_remember(struct store_txn *t, const struct document *next, struct err *err)
{
    const struct owner_record *o = &next->record;
    struct stored_state s;
    TRY(record_store_state(t, o->owner, o->id, &s));
    if (next->version < s.state.number || hash_equal(s.hash, next->hash))
        return 0;

    struct record_history h;
    TRY(record_history_read(t, o->owner, o->id, &h));
    if (s.state.number != 0) {
        const struct note_row_key key = note_key(o->owner, o->id, SLOT_NEWEST);
        struct bytes note;
        TRY(store_get(t, STORE_DOCUMENTS, BYTES_OF_VALUE(key), &note));
        record_history_push(&h, note);
    } else if (h.stored_len == 0) {
        h.is_complete = true;
    }

    if (ends_hold(next, h.hold))
        h.hold = (struct record_hold){.closed_below = 0};
    return record_history_write(t, o->owner, o->id, &h, err);
}

int record_store_restore_hold(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                              const uint8_t id[ENVELOPE_ID_LEN], struct record_hold hold, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *newest = NULL;
    const int rc = record_store_newest(t, owner, id, &newest);
    if (rc != 0 && rc != ERR_NOT_FOUND)
        return rc;
    if (newest != NULL && ends_hold(newest, hold))
        return 0;

    struct record_history h;
    TRY(record_history_read(t, owner, id, &h));
    h.hold = (struct record_hold){max_u64(h.hold.closed_below, hold.closed_below), max_u64(h.hold.number, hold.number),
                                  max_u64(h.hold.root_issued_ms, hold.root_issued_ms)};
    return record_history_write(t, owner, id, &h, err);
}

/* Empties the slot if its record has a higher number. */
static int clear_slot(struct store_txn *t, struct note_row_key key, uint64_t above, struct err *err)
{
    struct bytes note;
    struct document_claim claim;
    uint8_t hash[HASH_LEN];
    const int rc = read_slot(t, key, &note, hash);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    TRY(document_peek(note, &claim, err));
    if (claim.version <= above)
        return 0;

    TRY(envelope_store_count(t, key.owner, 0, note.len, err));
    TRY(store_delete(t, STORE_DOCUMENTS, BYTES_OF_VALUE(key)));
    TRY(late_arrivals_forget(t, hash));
    return feed_store_delete(t, hash);
}

int record_store_take_back(struct store_txn *t, const struct document *newest, const struct document *earlier,
                           struct err *err)
{
    const struct owner_record *o = &newest->record;
    const struct feed_row row = row_of(newest);
    TRY(clear_slot(t, note_key(o->owner, o->id, SLOT_APPROVED), earlier != NULL ? earlier->version : 0, err));
    TRY(clear_slot(t, note_key(o->owner, o->id, SLOT_NEWEST), 0, err));
    TRY(secret_index_delete_record(t, &row));
    TRY(secret_index_delete_name(t, &row, bytes_str(o->secret_name)));

    struct stored_state before;
    TRY(record_store_state(t, o->owner, o->id, &before));
    struct stored_state s = {.deleted_below = before.deleted_below};
    if (earlier != NULL) {
        s.destroyed.removed_below = min_u64(before.destroyed.removed_below, earlier->record.bounds.removed_below);
        s.destroyed.withdrawn_below = min_u64(before.destroyed.withdrawn_below, earlier->record.bounds.withdrawn_below);
    }
    return put_state(t, o->owner, o->id, &s, err);
}

/* ---- the versions of a secret */

/* A hold acts like a withdrawal in the status, which deletes nothing. */
static int add_hold(struct store_txn *t, const uint8_t *owner, const uint8_t *id, struct secret_state *state)
{
    struct record_history h;
    TRY(record_history_read(t, owner, id, &h));
    state->blocked_below = max_u64(state->blocked_below, h.hold.closed_below);
    return 0;
}

/* An origin is never above its generation, so the search ends at the first generation that cannot be better. */
static bool consider_version(void *arg, const struct envelope_record *c)
{
    struct shelf_secret *secret = arg;
    shelf_secret_consider(secret, envelope_record_version(c), c->issued_ms, c->hash);
    return c->generation > secret->best.origin && c->generation > secret->state.bounds.removed_below;
}

int record_store_read_secret(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                             const uint8_t id[ENVELOPE_ID_LEN], struct shelf_secret *secret)
{
    if (secret->state.number == 0) {
        struct stored_state stored;
        TRY(record_store_state(t, owner, id, &stored));
        stored.state.blocked_below = secret->state.blocked_below;
        secret->state = stored.state;
    }

    TRY(add_hold(t, owner, id, &secret->state));
    return envelope_store_each_of(t, owner, id, consider_version, secret);
}

static int read_state(struct store_txn *t, const struct document *status, const struct envelope_record *c,
                      struct secret_state *ret)
{
    struct stored_state stored;
    TRY(record_store_state(t, c->owner, c->id, &stored));
    TRY(secret_state_read(status, NULL, c->owner, c->id, ret, NULL));
    stored.state.blocked_below = ret->blocked_below;
    *ret = stored.state;
    return add_hold(t, c->owner, c->id, ret);
}

bool record_store_is_readable(struct store_txn *t, const struct document *status, const struct envelope_record *c)
{
    struct secret_state state;
    return read_state(t, status, c, &state) != 0 ||
           secret_state_access(&state, envelope_record_version(c)) == SECRET_READABLE;
}

bool record_store_is_current(struct store_txn *t, const struct document *status, const struct envelope_record *c)
{
    struct shelf_secret secret = {.issued_ms = 0};
    if (read_state(t, status, c, &secret.state) != 0)
        return true;

    if (!secret_state_prefers(&secret.state, envelope_record_version(c), secret.best))
        return false;
    if (envelope_store_each_of(t, c->owner, c->id, consider_version, &secret) != 0)
        return true;
    return shelf_secret_has_current(&secret) && hash_equal(secret.hash, c->hash);
}

static bool is_destroyed(const struct stored_state *s, struct secret_version v)
{
    return secret_state_is_closed(&(struct secret_state){.bounds = s->destroyed}, v);
}

bool record_store_was_deleted(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                              const uint8_t id[ENVELOPE_ID_LEN], struct secret_version v)
{
    struct stored_state s;
    if (record_store_state(t, owner, id, &s) != 0 || !secret_state_is_closed(&s.state, v))
        return false;
    return v.generation < s.deleted_below || is_destroyed(&s, v);
}

bool record_store_was_destroyed(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                                const uint8_t id[ENVELOPE_ID_LEN], struct secret_version v)
{
    struct stored_state s;
    return record_store_state(t, owner, id, &s) == 0 && secret_state_is_closed(&s.state, v) && is_destroyed(&s, v);
}
