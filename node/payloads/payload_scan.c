/* payload_scan: keeps a list of the envelopes whose payloads are on the nodes. */
#include "node/payloads/payload_scan.h"
#include "common/base/cleanup.h"
#include "common/base/duration.h"
#include "common/base/minmax.h"
#include "common/documents/payload_holders.h"
#include "node/documents/envelope_store.h"
#include "node/documents/removals.h"
#include "node/documents/set_aside.h"
#include <stdlib.h>
#include <string.h>

#define PORTION 1024u /* rows of the feed in one step */
#define PERIOD_MS 60000u
#define RETRY_MS 2000u /* doubles after each attempt */
#define RETRY_DOUBLINGS_MAX 8u
#define VERIFY_PORTIONS 16u /* in one step */
#define VERIFY_PERIOD_MS DAY_MS
#define VERIFY_AGAIN_MS 30000u /* for a copy that is asked for, or could not be read */

/* ---- reading the feed */

struct reading {
    struct payload_scan *scan;
    struct store_txn *txn;
    size_t row_count;
};

/* Orders by owner, and then the highest generations first. */
static int compare_owners(const void *a, const void *b)
{
    const struct payload_reference *x = a, *y = b;
    int order = memcmp(x->id.owner, y->id.owner, ED25519_PUBLIC_LEN);
    return order != 0 ? order : (x->generation < y->generation) - (x->generation > y->generation);
}

/* Forgets what owners have beyond their share, so that the payloads of the others are still copied. */
static void make_room(struct payload_scan *s)
{
    size_t kept = 0, own_count = 0;
    qsort(s->references, s->count, sizeof(*s->references), compare_owners);

    for (size_t i = 0; i < s->count; i++) {
        const struct payload_reference *r = &s->references[i];
        if (kept > 0 && memcmp(r->id.owner, s->references[kept - 1].id.owner, ED25519_PUBLIC_LEN) != 0)
            own_count = 0;
        own_count++;
        if (own_count <= PAYLOAD_SCAN_OWNER_REFERENCES_MAX)
            s->references[kept++] = *r;
        else
            s->has_cut[r->id.owner[0]] = true;
    }

    s->sorted_count = 0;
    s->has_overflowed = true;
    s->is_full = kept == s->count;
    s->count = kept;
}

static int add_reference(struct payload_scan *s, const struct feed_row *row, const struct envelope *e)
{
    if (s->count == PAYLOAD_SCAN_REFERENCES_MAX && !s->is_full)
        make_room(s);
    if (s->count == PAYLOAD_SCAN_REFERENCES_MAX) {
        s->has_cut[row->owner[0]] = true;
        return 0;
    }

    s->is_full = false;
    if (s->count == s->size) {
        size_t size = s->size > 0 ? 2 * s->size : 16;
        struct payload_reference *grown = realloc(s->references, size * sizeof(*grown));
        if (grown == NULL)
            return ERR_NOMEM;
        s->references = grown;
        s->size = size;
    }

    struct payload_reference *r = &s->references[s->count++];
    *r = (struct payload_reference){.id.len = e->payload_len, .generation = row->version};
    memcpy(r->id.owner, row->owner, ED25519_PUBLIC_LEN);
    memcpy(r->id.hash, e->payload_hash, HASH_LEN);
    memcpy(r->envelope_hash, row->hash, HASH_LEN);
    memcpy(r->secret_id, row->id, ENVELOPE_ID_LEN);
    s->due_ms = 0;
    return 0;
}

/* Searching is much faster than parsing, and nearly all envelopes contain their payload. */
static int read_envelope(const struct reading *r, const struct feed_row *row)
{
    static const char inline_key[] = "\npayload: ";
    struct bytes note, text;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (row->type == DOCUMENT_NONE)
        TRY(set_aside_note(r->txn, row->hash, &note));
    else
        TRY(envelope_store_note(r->txn, row->hash, &note));
    if (memmem(note.p, note.len, inline_key, sizeof(inline_key) - 1) != NULL)
        return 0;

    TRY(note_text(note, &text, NULL));
    TRY(document_parse(text, "store", &d, NULL));
    if (d->type == DOCUMENT_ENVELOPE && payload_is_on_nodes(&d->envelope))
        return add_reference(r->scan, row, &d->envelope);
    return 0;
}

/* A row that fails for a temporary reason is read again, because its payload would otherwise be deleted. */
static bool on_row(void *arg, const struct feed_row *row)
{
    struct reading *r = arg;
    if (r->row_count == PORTION) {
        r->scan->has_more = true;
        return false;
    }

    r->row_count++;
    if (row->type != DOCUMENT_ENVELOPE && row->type != DOCUMENT_NONE)
        return true;

    const int rc = read_envelope(r, row);
    return rc != ERR_NOMEM && rc != ERR_STORAGE;
}

/* Returns true if it has read the whole feed. */
static bool read_feed(struct payload_scan *s, struct store_txn *t)
{
    struct feed_position head;
    return feed_store_each(t, &s->position, on_row, &(struct reading){s, t, 0}) == 0 &&
           feed_store_head(t, &head) == 0 && head.number == s->position.number;
}

/* ---- finding a payload */

static int compare_references(const void *a, const void *b)
{
    const struct payload_reference *x = a, *y = b;
    int order = payload_id_compare(&x->id, &y->id);
    return order != 0 ? order : (int)x->use - (int)y->use;
}

static struct payload_reference *find(const struct payload_scan *s, const struct payload_id *id, enum payload_use use)
{
    const struct payload_reference key = {.id = *id, .use = use};
    return s->sorted_count > 0 ? bsearch(&key, s->references, s->sorted_count, sizeof(key), compare_references) : NULL;
}

static struct payload_reference *find_kept(const struct payload_scan *s, const struct payload_id *id)
{
    struct payload_reference *r = find(s, id, PAYLOAD_USE_OPEN);
    return r != NULL ? r : find(s, id, PAYLOAD_USE_REMOVED);
}

/* ---- verifying */

/* A file that has changed is verified before all others, and a new one takes its turn. */
static void look_at_file(const struct payload_scan *s, struct payload_reference *r)
{
    const uint64_t stamp = payload_files_stamp(s->files, &r->id);
    if (stamp == r->stamp)
        return;

    r->verify_ms = r->stamp != 0 ? 0 : clock_monotonic_ms(&s->node->clock);
    r->stamp = stamp;
    r->is_damaged = false;
}

static bool is_held(const struct payload_reference *r)
{
    return r->stamp != 0 && !r->is_damaged;
}

static void choose_due_copy(struct payload_scan *s, uint64_t now_ms)
{
    const struct payload_reference *first = NULL;
    for (size_t i = 0; i < s->count; i++) {
        const struct payload_reference *r = &s->references[i];
        if (r->stamp != 0 && (first == NULL || r->verify_ms < first->verify_ms))
            first = r;
    }

    if (first != NULL && first->verify_ms <= now_ms)
        s->verifying = *first;
    s->verified_len = 0;
}

/* The result holds for all envelopes that name the payload, unless its file has changed in the meantime. */
static void record_result(struct payload_scan *s, const struct err *result, uint64_t now_ms)
{
    const bool was_read = result->code == 0 || result->code == ERR_PAYLOAD;
    for (size_t i = 0; i < s->count; i++) {
        struct payload_reference *r = &s->references[i];
        if (payload_id_compare(&r->id, &s->verifying.id) != 0)
            continue;

        look_at_file(s, r);
        if (r->stamp != s->verifying.stamp)
            continue;

        if (result->code != 0 && !r->is_damaged) {
            s->damage = *result;
            s->due_ms = 0;
        }
        r->is_damaged = result->code != 0;
        r->verified_ms = now_ms;
        r->verify_ms = now_ms + (was_read ? VERIFY_PERIOD_MS : VERIFY_AGAIN_MS);
    }
    s->verifying.stamp = 0;
}

/* It stops at a damaged copy, so that each one is reported. */
static void verify_due_copies(struct payload_scan *s, uint64_t now_ms)
{
    for (unsigned i = 0; i < VERIFY_PORTIONS && s->damage.code == 0; i++) {
        if (s->verifying.stamp == 0)
            choose_due_copy(s, now_ms);
        if (s->verifying.stamp == 0)
            return;

        struct err result = {.code = 0};
        const int rc = payload_files_verify(s->files, &s->verifying.id, &s->verified_len, &result);
        if (rc != 0 || s->verified_len == s->verifying.id.len)
            record_result(s, &result, now_ms);
    }
}

void payload_scan_note_read(struct payload_scan *s, const struct payload_id *id)
{
    struct payload_reference *r = find_kept(s, id);
    if (r == NULL)
        return;

    look_at_file(s, r);
    if (r->verify_ms > r->verified_ms + VERIFY_AGAIN_MS)
        r->verify_ms = r->verified_ms + VERIFY_AGAIN_MS;
}

int payload_scan_write(struct payload_scan *s, const struct payload_id *id, uint64_t offset, struct bytes data,
                       uint64_t *ret_stored, struct err *err)
{
    struct payload_reference *r = find_kept(s, id);
    if (r != NULL)
        look_at_file(s, r);
    return payload_files_write(s->files, id, offset, data, r != NULL && r->is_damaged, ret_stored, err);
}

/* ---- comparing */

bool payload_scan_is_removed(const void *scan, const struct payload_id *id)
{
    return find(scan, id, PAYLOAD_USE_REMOVED) != NULL && find(scan, id, PAYLOAD_USE_OPEN) == NULL;
}

/* Several envelopes may name one payload, and after an overflow one of them may be missing from the list. */
static bool keeps(void *arg, const struct payload_id *id, uint64_t written_ms)
{
    const struct payload_scan *s = arg;
    if (s->has_cut[id->owner[0]] || find_kept(s, id) != NULL)
        return true;
    return find(s, id, PAYLOAD_USE_DELETED) == NULL && written_ms >= s->abandoned_ms;
}

static bool is_holder(const struct payload_scan *s, const struct payload_id *id)
{
    struct payload_holders holders;
    payload_holders_find(s->roster, s->status, id->hash, &holders);
    for (size_t i = 0; i < holders.holder_count; i++)
        if (str_equal(holders.at[i]->name, s->node->config->name))
            return true;
    return false;
}

/* An owner can name payloads that no node has, and the attempts to copy those must not hold up the others. */
static bool has_room_for_missing(const struct payload_scan *s, const struct payload_id *id)
{
    size_t own_count = 0;
    for (size_t i = 0; i < s->missing_count; i++)
        own_count += memcmp(s->missing[i].id.owner, id->owner, ED25519_PUBLIC_LEN) == 0;
    return s->missing_count < PAYLOAD_SCAN_MISSING_MAX && own_count < PAYLOAD_SCAN_OWNER_MISSING_MAX;
}

static void check_present(struct payload_scan *s, struct payload_reference *r, uint64_t now_ms)
{
    look_at_file(s, r);

    /* A new holder may never get an envelope that is set aside, so each node that has one keeps its payload. */
    if (is_held(r) || (!r->is_set_aside && !is_holder(s, &r->id))) {
        r->attempt_count = 0;
        return;
    }

    if (r->retry_ms <= now_ms && has_room_for_missing(s, &r->id)) {
        uint64_t doublings = min_u64(r->attempt_count, RETRY_DOUBLINGS_MAX);
        r->retry_ms = now_ms + ((uint64_t)RETRY_MS << doublings);
        r->attempt_count++;
        s->missing[s->missing_count++] = *r;
    }

    s->due_ms = min_u64(s->due_ms, r->retry_ms);
}

static void compare(struct payload_scan *s, uint64_t now_ms)
{
    size_t kept = 0;
    s->due_ms = now_ms + PERIOD_MS;
    memcpy(s->roster_hash, s->roster->hash, HASH_LEN);
    memcpy(s->status_hash, s->status->hash, HASH_LEN);

    s->sorted_count = s->count;
    if (s->count > 0)
        qsort(s->references, s->count, sizeof(*s->references), compare_references);
    s->deleted_count = payload_files_prune(s->files, keeps, s);

    for (size_t i = 0; i < s->count; i++) {
        struct payload_reference *r = &s->references[i];
        if (r->use == PAYLOAD_USE_DELETED)
            continue;
        check_present(s, r, now_ms);
        s->references[kept++] = *r;
    }
    s->count = kept;
    s->sorted_count = kept;
}

static void read_uses(struct payload_scan *s, struct store_txn *t)
{
    for (size_t i = 0; i < s->count; i++) {
        struct payload_reference *r = &s->references[i];
        struct bytes note;
        r->is_set_aside = set_aside_note(t, r->envelope_hash, &note) != ERR_NOT_FOUND;
        if (r->is_set_aside)
            r->use = PAYLOAD_USE_REMOVED;
        else if (envelope_store_note(t, r->envelope_hash, &note) == ERR_NOT_FOUND)
            r->use = PAYLOAD_USE_DELETED;
        else
            r->use = removals_is_marked(t, r->envelope_hash) ? PAYLOAD_USE_REMOVED : PAYLOAD_USE_OPEN;
    }
}

static bool is_comparison_due(const struct payload_scan *s, uint64_t removed_bytes, uint64_t now_ms)
{
    if (now_ms >= s->due_ms || removed_bytes != s->removed_bytes)
        return true;
    return !hash_equal(s->roster_hash, s->roster->hash) || !hash_equal(s->status_hash, s->status->hash);
}

void payload_scan_step(struct payload_scan *s)
{
    uint64_t now_ms = clock_monotonic_ms(&s->node->clock);
    s->damage.code = 0;
    if (!s->has_more)
        verify_due_copies(s, now_ms);

    struct store_txn *t = NULL;
    uint64_t removed_bytes = 0;
    s->missing_count = s->deleted_count = 0;
    s->has_more = false;

    const bool is_read = store_begin(s->node->store, false, &t, NULL) == 0 && read_feed(s, t) &&
                         removals_bytes(t, NULL, &removed_bytes) == 0;
    const bool compares = is_read && is_comparison_due(s, removed_bytes, now_ms);
    if (compares)
        read_uses(s, t);
    store_abort(t);

    if (!compares)
        return;

    s->removed_bytes = removed_bytes;
    compare(s, now_ms);
}

void payload_scan_list(struct payload_scan *s, struct buf *held, struct buf *lacking)
{
    for (size_t i = 0; i < s->count; i++) {
        struct payload_reference *r = &s->references[i];
        look_at_file(s, r);
        buf_put(is_held(r) ? held : lacking, BYTES(r->envelope_hash, PAYLOAD_LISTED_LEN));
    }
}

void payload_scan_done(struct payload_scan *s)
{
    free(s->references);
}
