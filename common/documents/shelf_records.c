/* shelf_records: keeps the newest record of each secret, and combines it with the envelopes and the archive. */
#include "common/documents/shelf_records.h"
#include "common/base/mutant.h"
#include "common/documents/owner_record.h"
#include "common/documents/shelf_inside.h"
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* ---- records */

struct document *shelf_find_record(const struct shelf *s, const uint8_t owner[ED25519_PUBLIC_LEN],
                                   const uint8_t id[ENVELOPE_ID_LEN])
{
    for (size_t i = s->records.count; i-- > 0;) /* a newer one always comes later */
        if (owner_record_is_for(s->records.at[i], owner, id))
            return s->records.at[i];
    return NULL;
}

void shelf_each_record(const struct shelf *s, const uint8_t id[ENVELOPE_ID_LEN],
                       void (*visit)(void *arg, struct document *record), void *arg)
{
    for (size_t i = 0; i < s->records.count; i++) {
        struct document *d = s->records.at[i];
        if (memcmp(d->record.id, id, ENVELOPE_ID_LEN) == 0 && d == shelf_find_record(s, d->record.owner, id))
            visit(arg, d);
    }
}

/* At a node, a record stays until it is on disk. */
static bool may_evict(const struct shelf *s, const struct document *record)
{
    return shelf_is_exempt(s, SHELF_DROPS_UNSTORED) || s->archive.holds(s->archive.arg, record);
}

/* A node also stores the last approved record of a secret, so the next record does not displace that one before it is
 * written. */
static void make_room(struct shelf *s, const struct document *incoming)
{
    struct row *r = &s->records;
    for (size_t i = r->count; i-- > 0;) {
        const struct document *d = r->at[i];
        if (owner_record_is_for(d, incoming->record.owner, incoming->record.id) &&
            (!d->record.is_approved || may_evict(s, d)))
            shelf_row_remove(r, i);
    }

    for (size_t i = 0; r->count == r->max && i < r->count; i++)
        if (may_evict(s, r->at[i]))
            shelf_row_remove(r, i);
}

int shelf_records_add(struct shelf *s, struct document *record, struct err *err)
{
    const struct document *held = shelf_find_record(s, record->record.owner, record->record.id);
    if (held != NULL && !owner_record_replaces(record, held))
        return err_set(err, ERR_STALE, "record %" PRIu64 " of this secret is newer", held->version);

    make_room(s, record);
    if (s->records.count == s->records.max)
        return err_set(err, ERR_BUSY, "too many records are waiting to be written");
    shelf_row_append(&s->records, document_ref(record));
    return 0;
}

/* ---- the state of a secret */

void shelf_secret_consider(struct shelf_secret *secret, struct secret_version v, uint64_t issued_ms,
                           const uint8_t hash[HASH_LEN])
{
    bool is_renewal = v.generation == secret->best.generation && issued_ms > secret->issued_ms;
    if (!is_renewal && !secret_state_prefers(&secret->state, v, secret->best))
        return;

    secret->best = v;
    secret->issued_ms = issued_ms;
    memcpy(secret->hash, hash, HASH_LEN);
}

/* The caller adds the envelopes on the shelf. */
static int read_stored(const struct shelf *s, const uint8_t *owner, const uint8_t *id, struct shelf_secret *ret,
                       struct err *err)
{
    *ret = (struct shelf_secret){.issued_ms = 0};
    int rc = secret_state_read(shelf_last_status(s), shelf_find_record(s, owner, id), owner, id, &ret->state, err);
    if (s->archive.read_secret != NULL && s->archive.read_secret(s->archive.arg, owner, id, ret) != 0)
        return err_set(err, ERR_STORAGE, "the stored state of the secret cannot be read");
    return rc;
}

int shelf_secret_read(const struct shelf *s, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                      struct shelf_secret *ret, struct err *err)
{
    const int rc = read_stored(s, owner, id, ret, err);
    if (rc == ERR_STORAGE)
        return rc;

    for (size_t i = 0; i < s->envelopes.count; i++) {
        const struct document *d = s->envelopes.at[i];
        if (shelf_is_of_secret(d, owner, id) || mutant("SECRET_ID"))
            shelf_secret_consider(ret, secret_version_of(d), d->issued_ms, d->hash);
    }
    return rc;
}

bool shelf_secret_has_current(const struct shelf_secret *secret)
{
    return secret->best.generation != 0 && secret_state_access(&secret->state, secret->best) == SECRET_READABLE;
}

/* A workload may lack a part of the status. It checks the withdrawals again before a walk. */
struct document *shelf_find_current(const struct shelf *s, const uint8_t owner[ED25519_PUBLIC_LEN],
                                    const uint8_t id[ENVELOPE_ID_LEN])
{
    struct shelf_secret secret;
    if (shelf_secret_read(s, owner, id, &secret, NULL) == ERR_STORAGE || !shelf_secret_has_current(&secret))
        return NULL;
    return shelf_find_hash(s, DOCUMENT_ENVELOPE, secret.hash);
}

bool shelf_is_current(const struct shelf *s, const struct document *envelope)
{
    return shelf_find_current(s, envelope->envelope.owner, envelope->envelope.id) == envelope;
}

static int by_secret(const void *x, const void *y)
{
    const struct envelope *a = &(*(struct document *const *)x)->envelope,
                          *b = &(*(struct document *const *)y)->envelope;
    const int order = memcmp(a->id, b->id, sizeof(a->id));
    return order != 0 ? order : memcmp(a->owner, b->owner, sizeof(a->owner));
}

void shelf_each_current(const struct shelf *s, void (*visit)(void *arg, struct document *envelope), void *arg)
{
    struct document *all[SHELF_ENVELOPES_MAX];
    const size_t count = s->envelopes.count;
    assert(count <= SHELF_ENVELOPES_MAX);
    for (size_t i = 0; i < count; i++)
        all[i] = s->envelopes.at[i];
    qsort((void *)all, count, sizeof(struct document *), by_secret);

    for (size_t first = 0, end = 0; first < count; first = end) {
        const struct envelope *e = &all[first]->envelope;
        struct shelf_secret secret;
        const int rc = read_stored(s, e->owner, e->id, &secret, NULL);
        for (; end < count && shelf_is_of_secret(all[end], e->owner, e->id); end++)
            shelf_secret_consider(&secret, secret_version_of(all[end]), all[end]->issued_ms, all[end]->hash);

        if (rc == ERR_STORAGE || !shelf_secret_has_current(&secret))
            continue;
        for (size_t i = first; i < end; i++)
            if (hash_equal(all[i]->hash, secret.hash))
                visit(arg, all[i]);
    }
}

bool shelf_is_readable(const struct shelf *s, const struct document *envelope)
{
    struct shelf_secret secret;
    return shelf_secret_read(s, envelope->envelope.owner, envelope->envelope.id, &secret, NULL) == 0 &&
           secret_state_access(&secret.state, secret_version_of(envelope)) == SECRET_READABLE;
}

void shelf_forget_envelope(struct shelf *s, const uint8_t hash[HASH_LEN])
{
    for (size_t i = s->envelopes.count; i-- > 0;)
        if (hash_equal(s->envelopes.at[i]->hash, hash))
            shelf_row_remove(&s->envelopes, i);
}
