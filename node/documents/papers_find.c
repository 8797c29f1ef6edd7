/* papers_find: selects the documents that answer a GetDocuments request. */
#include "common/admission/guest.h"
#include "common/base/minmax.h"
#include "common/dial/want_hints.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/shelf_records.h"
#include "node/documents/papers.h"
#include <string.h>

#define REPLY_BYTES_MAX (3u * 1024u * 1024u)
#define RECALLS_MAX 16u /* per request, because each may cost a signature check on the loop */

#define GUEST_PARTS_MAX 4u /* per request, including the index; each is serialized on the loop */

struct reply {
    const struct shelf *shelf;
    bool for_guest, for_workload;
    const struct msg_document_want *wants; /* the whole request */
    size_t want_count;
    const struct msg_document_want *want; /* by name */
    uint8_t id[ENVELOPE_ID_LEN];          /* of the envelope that it names */
    uint64_t generation;                  /* 0: the newest */
    struct msg_note *notes;
    size_t count, bytes;
    bool is_full, wants_short, wants_policies, has_held;
    size_t part_count;
    const uint8_t *parts[PAPERS_REPLY_MAX]; /* their hashes */
};

/* A document that is requested several times is sent once. */
static bool is_listed(const struct msg_note *notes, size_t count, const struct document *d)
{
    for (size_t i = 0; i < count; i++)
        if (notes[i].text.p == d->note.p)
            return true;
    return false;
}

static bool is_held(const struct reply *r, const struct document *d)
{
    uint8_t digest[HASH_LEN];
    if (!r->has_held)
        return false;

    want_hints_digest(d, digest);
    for (size_t i = 0; i < r->want_count; i++)
        if (bytes_is(r->wants[i].type, WANT_HELD) && bytes_equal(r->wants[i].hash, BYTES_OF(digest)))
            return true;
    return false;
}

/* A guest may read the record of a secret whose envelope it could read. */
static bool may_read(const struct reply *r, const struct document *d)
{
    if (!r->for_guest)
        return true;
    if (d->type == DOCUMENT_RECORD)
        d = shelf_find_envelope(r->shelf, d->record.owner, d->record.id);
    return d != NULL && guest_may_read(r->shelf, d);
}

static void put_note(struct reply *r, const struct document *d)
{
    if (d == NULL || r->count == PAPERS_REPLY_MAX || r->bytes + d->note.len > REPLY_BYTES_MAX)
        return;
    if (is_listed(r->notes, r->count, d) || !may_read(r, d) || is_held(r, d))
        return;

    r->bytes += d->note.len;
    r->notes[r->count++] = (struct msg_note){d->note};
}

static void put_root(void *arg, struct document *d)
{
    put_note(arg, d);
}

/* A peer that names no page gets the end of the chain. */
static void put_roots(struct reply *r)
{
    uint64_t from = 0;
    if (!root_pages_parse_name(r->want->name, &from)) {
        shelf_roots_each_of_tail(r->shelf, put_root, r);
        return;
    }

    const size_t count_max = r->count + ROOT_PAGE_ROOTS, bytes_max = r->bytes + ROOT_PAGE_BYTES;
    for (size_t i = 0; i < shelf_roots_count(r->shelf) && r->count < count_max && r->bytes < bytes_max; i++) {
        const struct document *root = shelf_roots_at(r->shelf, i);
        if (root->version >= from && (!r->for_workload || shelf_roots_workload_needs(r->shelf, i)))
            put_note(r, root);
    }
}

static void put_by_hash(struct reply *r, enum document_type type, const uint8_t hash[HASH_LEN]);

/* These are the versions that a workload would ask for next. */
static void put_policies(struct reply *r, const struct envelope *e)
{
    put_note(r, shelf_find(r->shelf, DOCUMENT_POLICY, bytes_str(e->policy_name)));
    put_note(r, shelf_policy_in_force(r->shelf, bytes_str(e->policy_name)));
    put_by_hash(r, DOCUMENT_POLICY, e->policy_hash);
}

/* Returns the envelope to send for d's owner. Only one of each owner's envelopes gives a result other than NULL. */
static const struct document *wanted_version(const struct reply *r, const struct document *d)
{
    const struct envelope *e = &d->envelope;
    if (r->generation == 0) {
        const bool is_newest = d == shelf_find_envelope(r->shelf, e->owner, e->id);
        return is_newest ? shelf_find_current(r->shelf, e->owner, e->id) : NULL;
    }

    const bool is_wanted = d == shelf_find_generation(r->shelf, e->owner, e->id, r->generation);
    return is_wanted && shelf_is_readable(r->shelf, d) ? d : NULL;
}

static bool is_unchanged(const struct reply *r, const struct document *envelope)
{
    uint8_t digest[HASH_LEN];
    if (r->want->hash.len != HASH_LEN || !may_read(r, envelope))
        return false;
    want_hints_digest(envelope, digest);
    return hash_equal(r->want->hash.p, digest);
}

/* Each owner's envelope is sent, because several owners may use one id and only the peer knows which it means. */
static void put_envelope(void *arg, struct document *d)
{
    struct reply *r = arg;
    if (d->type != DOCUMENT_ENVELOPE || memcmp(d->envelope.id, r->id, ENVELOPE_ID_LEN) != 0)
        return;

    const struct document *found = wanted_version(r, d);
    if (found == NULL)
        return;

    const size_t count = r->count;
    const bool is_left_out = is_unchanged(r, found);
    if (!is_left_out)
        put_note(r, found);
    if (r->wants_policies && (is_left_out || r->count > count))
        put_policies(r, &found->envelope);
}

static void put_record(void *arg, struct document *record)
{
    put_note(arg, record);
}

/* A generation may follow the id in the name of an envelope. */
static struct bytes id_of(struct bytes name)
{
    return BYTES(name.p, min_size(name.len, 2 * (size_t)ENVELOPE_ID_LEN));
}

static void put_records(struct reply *r, struct bytes id)
{
    if (hex_decode(id, r->id, ENVELOPE_ID_LEN) == 0)
        shelf_each_record(r->shelf, r->id, put_record, r);
}

static void put_envelopes(struct reply *r)
{
    r->generation = 0;
    if (secret_name_parse_want(r->want->name, r->id, &r->generation) ||
        hex_decode(r->want->name, r->id, ENVELOPE_ID_LEN) == 0)
        shelf_each(r->shelf, put_envelope, r);
}

static bool depends_on_content(const struct reply *r, enum document_type type)
{
    return r->for_guest || (r->for_workload && type == DOCUMENT_ENVELOPE);
}

static bool has_hash(const struct document *d, const uint8_t hash[HASH_LEN])
{
    return d != NULL && hash_equal(d->hash, hash);
}

static bool has_room(const struct reply *r)
{
    return !r->is_full && r->count < PAPERS_REPLY_MAX;
}

/* Archived notes are sent as they are stored, so reading many of them costs no signature check and evicts nothing from
 * the shelf. That is impossible if the right to read a document depends on its content. */
static void put_by_hash(struct reply *r, enum document_type type, const uint8_t hash[HASH_LEN])
{
    const struct document *d = shelf_find_hash(r->shelf, type, hash), *baseline = shelf_baseline(r->shelf, type);
    if (d == NULL && has_hash(baseline, hash))
        d = baseline;
    const struct document *last = shelf_last_status(r->shelf); /* not on the shelf if its key was replaced */
    if (d == NULL && type == DOCUMENT_STATUS && has_hash(last, hash))
        d = last;

    /* A workload must not get a version that was removed or withdrawn. */
    if (d != NULL && type == DOCUMENT_ENVELOPE && r->for_workload && !shelf_is_readable(r->shelf, d))
        return;
    put_note(r, d);
    if (d != NULL || depends_on_content(r, type) || !has_room(r))
        return;

    struct bytes note = shelf_archived_note(r->shelf, type, hash);
    r->is_full = r->bytes + note.len > REPLY_BYTES_MAX;
    if (note.len == 0 || r->is_full)
        return;

    r->bytes += note.len;
    r->notes[r->count++] = (struct msg_note){note};
}

/* A peer that asks for a short inventory gets no long baseline either. */
static void put_current(struct reply *r, enum document_type type)
{
    bool is_baseline = bytes_is(r->want->name, SHELF_BASELINE);
    const struct document *d = is_baseline ? shelf_baseline(r->shelf, type) : shelf_find(r->shelf, type, r->want->name);
    if (type == DOCUMENT_INVENTORY && !is_baseline)
        r->wants_short = bytes_is(r->want->name, INVENTORY_SHORT);

    const bool must_be_short = type == DOCUMENT_INVENTORY && r->wants_short;
    if (d != NULL && (!must_be_short || d->note.len <= INVENTORY_SHORT_MAX))
        put_note(r, d);
}

static void put_part(struct reply *r, enum document_type type, const uint8_t hash[HASH_LEN])
{
    if (!has_room(r))
        return;
    if (r->for_guest && (type != DOCUMENT_STATUS || r->part_count == GUEST_PARTS_MAX))
        return;
    for (size_t i = 0; i < r->part_count; i++)
        if (hash_equal(r->parts[i], hash))
            return;

    struct bytes text = shelf_part_text(r->shelf, type, hash);
    r->is_full = r->bytes + text.len > REPLY_BYTES_MAX;
    if (text.len == 0 || r->is_full)
        return;

    r->bytes += text.len;
    r->parts[r->part_count++] = hash;
    r->notes[r->count++] = (struct msg_note){text};
}

/* Returns false if the request is not for a part. */
static bool put_parts(struct reply *r, enum document_type type)
{
    const size_t head = strlen(PARTS_WANT "-");
    struct bytes name = r->want->name;
    uint8_t position[2];
    if (type != DOCUMENT_STATUS && type != DOCUMENT_INVENTORY)
        return false;

    if (bytes_is(name, PARTS_WANT) && r->want->hash.len == HASH_LEN) {
        put_part(r, type, r->want->hash.p);
        return true;
    }

    if (name.len <= head || memcmp(name.p, PARTS_WANT "-", head) != 0 ||
        hex_decode(BYTES(name.p + head, name.len - head), position, sizeof(position)) != 0)
        return false;

    const struct document *d = shelf_find(r->shelf, type, BYTES_NONE);
    if (d != NULL && d->parts != NULL && d->parts->count > 0) {
        put_part(r, type, d->parts->hash);
        put_part(r, type, d->parts->hashes[part_number((uint16_t)(position[0] << 8 | position[1]), d->parts->count)]);
    }
    return true;
}

/* A hash of the wrong length is ignored. */
static bool is_same(const struct msg_document_want *a, const struct msg_document_want *b)
{
    bool by_hash = a->hash.len == HASH_LEN || b->hash.len == HASH_LEN;
    bool has_same_name = bytes_equal(a->name, b->name) || bytes_is(a->type, "root"); /* one page for each request */
    return bytes_equal(a->type, b->type) && has_same_name && (!by_hash || bytes_equal(a->hash, b->hash));
}

/* Searching a thousand envelopes for an id is slow, so repeated requests are skipped. */
static bool is_repeated(const struct msg_document_want *wants, size_t i)
{
    for (size_t j = 0; j < i; j++)
        if (is_same(&wants[j], &wants[i]))
            return true;
    return false;
}

static void recall_secrets(const struct reply *r)
{
    unsigned left = r->for_guest ? RECALLS_MAX / 2 : CHAIN_ENVELOPES_MAX;
    for (size_t i = 0; i < r->want_count && left > 0; i++) {
        if (!bytes_is(r->wants[i].type, WANT_SECRET))
            continue;
        left--;
        shelf_load_archived(r->shelf, DOCUMENT_ENVELOPE, r->wants[i].name, NULL);
        shelf_load_archived(r->shelf, DOCUMENT_RECORD, id_of(r->wants[i].name), NULL);
    }
}

/* This must run before any view is taken, because loading a document can evict another from the shelf. */
static void recall_all(const struct reply *r)
{
    const struct shelf *s = r->shelf;
    unsigned recalls = 0;
    for (size_t i = 0; i < r->want_count && recalls < RECALLS_MAX; i++) {
        const struct msg_document_want *w = &r->wants[i];
        enum document_type type = document_type_from(w->type);
        const uint8_t *hash = w->hash.len == HASH_LEN ? w->hash.p : NULL;
        const bool is_archived_by_name = document_type_info(type)->is_of_secret || type == DOCUMENT_POLICY;
        bool needs_shelf = hash == NULL ? is_archived_by_name : depends_on_content(r, type);
        if (!shelf_is_partial(s, type) || !needs_shelf)
            continue;

        recalls += hash == NULL || shelf_find_hash(s, type, hash) == NULL;
        shelf_load_archived(s, type, w->name, hash);
    }
}

static void put_by_name(struct reply *r, enum document_type type)
{
    switch (type) {
    case DOCUMENT_ROOT:
        put_roots(r);
        break;
    case DOCUMENT_ENVELOPE:
        put_envelopes(r);
        break;
    case DOCUMENT_RECORD:
        put_records(r, r->want->name);
        break;
    case DOCUMENT_ROSTER:
    case DOCUMENT_INVENTORY:
    case DOCUMENT_POLICY:
    case DOCUMENT_STATUS:
    case DOCUMENT_CHAIN:
    case DOCUMENT_REMOVAL:
        put_current(r, type);
        break;
    case DOCUMENT_APPROVAL:
    case DOCUMENT_NONE:
    case DOCUMENT_TYPE_COUNT:
        break;
    }
}

void papers_find(const struct shelf *s, enum papers_audience audience, const struct msg_document_want *wants,
                 size_t count, struct msg_note ret[PAPERS_REPLY_MAX], size_t *ret_count)
{
    struct reply r = {.shelf = s,
                      .for_guest = audience == PAPERS_FOR_GUEST,
                      .for_workload = audience != PAPERS_FOR_NETWORK,
                      .wants = wants,
                      .want_count = count,
                      .notes = ret};

    for (size_t i = 0; i < count; i++) {
        r.has_held = r.has_held || bytes_is(wants[i].type, WANT_HELD);
        r.wants_policies = r.wants_policies || bytes_is(wants[i].type, WANT_POLICIES);
    }

    if (count > 0)
        shelf_forget_part_texts(s);
    recall_secrets(&r);
    recall_all(&r);

    for (size_t i = 0; i < count; i++) {
        enum document_type type = document_type_from(wants[i].type);
        r.want = &wants[i];
        if (bytes_is(wants[i].type, WANT_SECRET) && !is_repeated(wants, i)) {
            put_envelopes(&r);
            put_records(&r, id_of(wants[i].name));
        }

        if (type == DOCUMENT_NONE || is_repeated(wants, i))
            continue;
        if (put_parts(&r, type))
            continue;

        if (wants[i].hash.len == HASH_LEN)
            put_by_hash(&r, type, wants[i].hash.p);
        else
            put_by_name(&r, type);
    }

    *ret_count = r.count;
}
