/* papers_find: which documents answer a question. */
#include "common/admission/guest.h"
#include "common/documents/shelf_archive.h"
#include "node/documents/papers.h"

#define REPLY_BYTES_MAX (3u * 1024u * 1024u)
#define RECALLS_MAX 16u /* for one question: each may cost a signature's check, on the loop */

struct reply {
    const struct shelf *shelf;
    bool for_guest;
    const struct msg_document_want *want; /* by name */
    struct msg_note *notes;
    size_t count, bytes;
};

/* Who asks for one document many times gets it once. */
static bool is_listed(const struct msg_note *notes, size_t count, const struct document *d)
{
    for (size_t i = 0; i < count; i++)
        if (notes[i].text.p == d->note.p)
            return true;
    return false;
}

static void put_note(struct reply *r, const struct document *d)
{
    if (d == NULL || r->count == PAPERS_REPLY_MAX || r->bytes + d->note.len > REPLY_BYTES_MAX ||
        is_listed(r->notes, r->count, d) || (r->for_guest && !guest_may_read(r->shelf, d)))
        return;
    r->bytes += d->note.len;
    r->notes[r->count++] = (struct msg_note){d->note};
}

/* Of roots all, since each vouches for the next and nobody knows which one the other holds. Of envelopes each owner's
 * newest: one id may be used by several, and which of them is meant is the asker's knowledge. */
static void put_each(void *arg, struct document *d)
{
    struct reply *r = arg;
    if (!bytes_is(r->want->type, document_type_name(d->type)))
        return;
    if (d->type == DOCUMENT_ROOT || (d->type == DOCUMENT_ENVELOPE && bytes_is(r->want->name, d->name) &&
                                     shelf_find_envelope(r->shelf, d->envelope.owner, d->envelope.id) == d))
        put_note(r, d);
}

static void put_newest(struct reply *r, enum document_type type)
{
    const struct document *d = shelf_find(r->shelf, type, r->want->name);
    bool wants_short = type == DOCUMENT_INVENTORY && bytes_is(r->want->name, INVENTORY_SHORT);
    if (d != NULL && !(wants_short && d->note.len > INVENTORY_SHORT_MAX))
        put_note(r, d);
}

/* A part of a hash counts for nothing. */
static bool is_same(const struct msg_document_want *a, const struct msg_document_want *b)
{
    bool by_hash = a->hash.len == HASH_LEN || b->hash.len == HASH_LEN;
    return bytes_equal(a->type, b->type) && bytes_equal(a->name, b->name) &&
           (!by_hash || bytes_equal(a->hash, b->hash));
}

/* Looking for one id among a thousand envelopes takes its time: once is enough. */
static bool is_repeated(const struct msg_document_want *wants, size_t i)
{
    for (size_t j = 0; j < i; j++)
        if (is_same(&wants[j], &wants[i]))
            return true;
    return false;
}

/* Before any view is taken: what comes back pushes others off the shelf. */
static void recall_all(const struct shelf *s, const struct msg_document_want *wants, size_t count)
{
    unsigned recalls = 0;
    for (size_t i = 0; i < count && recalls < RECALLS_MAX; i++) {
        const struct msg_document_want *w = &wants[i];
        enum document_type type = document_type_from(w->type);
        const uint8_t *hash = w->hash.len == HASH_LEN ? w->hash.p : NULL;
        if (!shelf_is_partial(s, type) || (hash == NULL && type != DOCUMENT_ENVELOPE))
            continue;
        recalls += hash == NULL || shelf_find_hash(s, type, hash) == NULL;
        shelf_recall(s, type, w->name, hash);
    }
}

void papers_find(const struct shelf *s, bool for_guest, const struct msg_document_want *wants, size_t count,
                 struct msg_note ret[PAPERS_REPLY_MAX], size_t *ret_count)
{
    struct reply r = {.shelf = s, .for_guest = for_guest, .notes = ret};
    recall_all(s, wants, count);
    for (size_t i = 0; i < count; i++) {
        enum document_type type = document_type_from(wants[i].type);
        r.want = &wants[i];
        if (type == DOCUMENT_NONE || is_repeated(wants, i))
            continue;
        if (wants[i].hash.len == HASH_LEN)
            put_note(&r, shelf_find_hash(s, type, wants[i].hash.p));
        else if (type == DOCUMENT_ROOT || type == DOCUMENT_ENVELOPE)
            shelf_each(s, put_each, &r);
        else if (bytes_is(wants[i].name, SHELF_STEP))
            put_note(&r, shelf_step(s, type));
        else
            put_newest(&r, type);
    }
    *ret_count = r.count;
}
