/* segment: what is given to others of a log that is held here, the own one or another's: pieces of it, and proofs.
 *
 * For the gossip core a snapshot is a segment from 0 on. A peer could begin one later than the
 * author pruned; then only the newcomer holds less, and only where pruning is allowed. */
#include "node/ledger/lazy_verify.h"
#include "node/ledger/mirror.h"
#include "node/ledger/tree.h"
#include "node/ledger/tree_rows.h"
#include "node/store/store_rows.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct source {
    struct held_log log;
    struct mirror_record record;
    uint64_t size;     /* entries that are here */
    struct bytes note; /* the newest whose entries are here; empty: none */
    struct tree_head head;
};

static int say(struct err *err, int code, struct bytes author, const char *words, uint64_t number)
{
    bool own = author.len == 0;
    return err_set(err, code, "%.*s: %s %" PRIu64, own ? (int)strlen(OWN_LOG_NAME) : (int)author.len,
                   own ? OWN_LOG_NAME : (const char *)author.p, words, number);
}

static int own_newest(struct source *s, struct err *err)
{
    struct noted newest;
    TRY(tree_size(s->log.txn, &s->size, err));
    TRY(tree_newest(s->log.txn, &newest, err));
    if (newest.head.size > s->size)
        return say(err, ERR_INTEGRITY, BYTES_NONE, "its checkpoint is larger than the number of stored entries,",
                   s->size);
    s->note = newest.note;
    s->head = newest.head;
    return 0;
}

/* Opens what is there of author's log. ERR_NOT_FOUND: nothing. source_close, also after an error. */
static int source_open(struct store *store, struct bytes author, bool write, struct source *ret, struct err *err)
{
    *ret = (struct source){.log.author = author};
    if (!author_is_good(author))
        return err_set(err, ERR_NOT_FOUND, "no such author");
    TRY(store_begin(store, write, &ret->log.txn, err));
    TRY(record_get(ret->log.txn, author, &ret->record, err));
    if (author.len == 0)
        return own_newest(ret, err);
    ret->size = ret->record.held.size;
    ret->note = ret->record.covered.note;
    ret->head = ret->record.covered.head;
    return 0;
}

static void source_close(struct source *s)
{
    record_done(&s->record);
    store_abort(s->log.txn);
}

/* ---- pieces */

static int take_entries(struct source *s, uint64_t from, struct segment_out *o, struct err *err)
{
    uint64_t want = s->head.size - from, count = want < SEGMENT_COUNT_MAX ? want : SEGMENT_COUNT_MAX;
    struct msg_segment *m = &o->message.segment;
    o->entries = calloc(count > 0 ? count : 1, sizeof(*o->entries));
    if (o->entries == NULL)
        return err_set(err, ERR_NOMEM, "no memory for a segment");
    for (; m->entries.count < count; m->entries.count++) {
        struct bytes entry;
        int rc = held_entry(&s->log, from + m->entries.count, &entry);
        if (rc != 0)
            return say(err, rc, s->log.author, "cannot read entry", from + m->entries.count);
        if (entry.len > SEGMENT_BYTES_MAX - o->bytes.len)
            break;
        buf_put(&o->bytes, entry);
        o->entries[m->entries.count].entry.len = entry.len;
    }
    const uint8_t *at = o->bytes.p;
    for (size_t i = 0; i < m->entries.count; i++) {
        o->entries[i].entry.p = at;
        at += o->entries[i].entry.len;
    }
    m->entries.at = o->entries;
    return 0;
}

static int take_proof(struct source *s, uint64_t end, struct segment_out *o, struct err *err)
{
    struct msg_segment *m = &o->message.segment;
    unsigned count = 0;
    int rc = merkle_consistency(end, s->head.size, held_node, &s->log, o->hashes, &count);
    if (rc != 0)
        return say(err, rc, s->log.author, "cannot prove that its tree continues that of size", end);
    for (unsigned i = 0; i < count; i++)
        o->proof[i].hash = BYTES(o->hashes[i], HASH_LEN);
    m->proof.at = o->proof;
    m->proof.count = count;
    return 0;
}

/* Whoever holds nothing gets what there is, and the hashes of what was before. */
static int begin(const struct mirror_record *r, struct bytes author, uint64_t *from, struct segment_out *o,
                 size_t *ret_count, struct err *err)
{
    *ret_count = 0;
    if (*from >= r->low.size)
        return 0;
    if (*from > 0)
        return say(err, ERR_NOT_FOUND, author, "pruned below entry", r->low.size);
    memcpy(o->range_hashes, r->low.hash, (size_t)r->low.count * HASH_LEN);
    for (; *ret_count < r->low.count; ++*ret_count)
        o->range[*ret_count].hash = BYTES(o->range_hashes[*ret_count], HASH_LEN);
    *from = r->low.size;
    return 0;
}

int segment_begin(struct store_txn *t, struct bytes author, uint64_t *from, struct segment_out *o, size_t *ret_count,
                  struct err *err)
{
    CLEANUP(record_done) struct mirror_record r;
    TRY(record_get(t, author, &r, err));
    return begin(&r, author, from, o, ret_count, err);
}

static int make_segment(struct source *s, uint64_t from, struct segment_out *o, struct err *err)
{
    struct msg_segment *m = &o->message.segment;
    TRY(begin(&s->record, s->log.author, &from, o, &m->range.count, err));
    m->range.at = o->range;
    TRY(take_entries(s, from, o, err));
    TRY(take_proof(s, from + m->entries.count, o, err));
    int rc = lazy_verify_entries(&s->log, from, from + m->entries.count, &s->head);
    if (rc != 0)
        return say(err, rc, s->log.author, "the signed checkpoint does not match the entries from", from);
    buf_put(&o->note, s->note);
    buf_put(&o->confirmed, s->record.confirmed.note);
    if (!buf_ok(&o->bytes) || !buf_ok(&o->note) || !buf_ok(&o->confirmed))
        return err_set(err, ERR_NOMEM, "no memory for a segment");
    m->author = s->log.author;
    m->from = from;
    m->note = buf_view(&o->note);
    m->confirmed = buf_view(&o->confirmed);
    return 0;
}

static int read_segment(struct source *s, uint64_t from, uint64_t to, struct segment_out *o, struct err *err)
{
    if (s->note.len == 0 || to > s->head.size)
        return say(err, ERR_NOT_FOUND, s->log.author, "no checkpoint of at least size", to);
    if (from > s->head.size || (from == s->head.size && to == 0))
        return say(err, ERR_NOT_FOUND, s->log.author, "no signed entry", from);
    return make_segment(s, from, o, err);
}

static void segment_init(struct segment_out *o)
{
    *o = (struct segment_out){.message = {.type = MESSAGE_SEGMENT}};
    buf_init(&o->bytes, SEGMENT_BYTES_MAX);
    buf_init(&o->note, CHECKPOINT_MAX);
    buf_init(&o->confirmed, CHECKPOINT_MAX);
}

static int read_towards(struct store *store, struct bytes author, uint64_t from, uint64_t to, bool is_confirmed,
                        struct segment_out *ret, struct err *err)
{
    struct source s;
    segment_init(ret);
    int rc = source_open(store, author, false, &s, err);
    if (rc == 0 && is_confirmed) {
        s.note = s.record.confirmed.note;
        s.head = s.record.confirmed.head;
    }
    if (rc == 0)
        rc = read_segment(&s, from, to, ret, err);
    source_close(&s);
    if (rc != 0)
        segment_done(ret);
    return rc;
}

int segment_read(struct store *store, struct bytes author, uint64_t from, uint64_t to, struct segment_out *ret,
                 struct err *err)
{
    return read_towards(store, author, from, to, false, ret, err);
}

int segment_read_confirmed(struct store *store, struct bytes author, uint64_t from, struct segment_out *ret,
                           struct err *err)
{
    return read_towards(store, author, from, 0, true, ret, err);
}

/* The checkpoint of just this head, as it was signed: what is confirmed has others' lines too. */
static int take_head(struct source *s, const struct tree_head *head, struct err *err)
{
    struct noted noted = {.note = BYTES_NONE};
    int rc = store_get(s->log.txn, STORE_CHECKPOINTS, STORE_NUMBER(head->size), &noted.note);
    if (rc == 0 && noted_make(noted.note, &noted, err) != 0)
        rc = ERR_INTEGRITY;
    if (rc != 0)
        return say(err, rc == ERR_NOT_FOUND ? ERR_PROOF : rc, BYTES_NONE, "cannot read the checkpoint of size",
                   head->size);
    if (!head_is(head, noted.head.size, noted.head.root))
        return say(err, ERR_INTEGRITY, BYTES_NONE, "a different checkpoint is stored for size", head->size);
    s->note = noted.note;
    s->head = noted.head;
    return 0;
}

static int take_note(struct source *s, struct bytes note, struct err *err)
{
    struct noted noted;
    TRY(noted_make(note, &noted, err));
    s->note = note;
    s->head = noted.head;
    return 0;
}

/* Towards the stored checkpoint of head; if that is NULL, towards the note. */
static int read_own(struct store *store, uint64_t from, const struct tree_head *head, struct bytes note,
                    struct segment_out *ret, struct err *err)
{
    struct source s;
    segment_init(ret);
    int rc = source_open(store, BYTES_NONE, false, &s, err);
    if (rc == 0)
        rc = head != NULL ? take_head(&s, head, err) : take_note(&s, note, err);
    if (rc == 0 && from > s.head.size)
        rc = say(err, ERR_PROOF, BYTES_NONE, "no segment from beyond size", s.head.size);
    if (rc == 0)
        rc = make_segment(&s, from, ret, err);
    source_close(&s);
    if (rc != 0)
        segment_done(ret);
    return rc;
}

int segment_read_at(struct store *store, uint64_t from, const struct tree_head *head, struct segment_out *ret,
                    struct err *err)
{
    return read_own(store, from, head, BYTES_NONE, ret, err);
}

int segment_read_under(struct store *store, uint64_t from, struct bytes note, struct segment_out *ret, struct err *err)
{
    return read_own(store, from, NULL, note, ret, err);
}

void segment_done(struct segment_out *o)
{
    buf_done(&o->bytes);
    buf_done(&o->note);
    buf_done(&o->confirmed);
    free(o->entries);
    o->entries = NULL;
    o->message.segment = (struct msg_segment){.from = 0};
}

/* ---- proofs */

/* A note of just this size, if one is kept. */
static int find_note(struct source *s, uint64_t size, struct noted *ret, struct err *err)
{
    const struct noted *notes[] = {&s->record.confirmed, &s->record.covered, &s->record.cosigned};
    struct bytes note;
    *ret = (struct noted){.note = BYTES_NONE};
    for (size_t i = 0; i < 3; i++)
        if (notes[i]->note.len > 0 && notes[i]->head.size == size) {
            *ret = *notes[i];
            return 0;
        }
    if (s->log.author.len > 0)
        return 0;
    int rc = store_get(s->log.txn, STORE_CHECKPOINTS, STORE_NUMBER(size), &note);
    if (rc == ERR_NOT_FOUND)
        return 0;
    if (rc == 0 && noted_make(note, ret, err) != 0)
        rc = ERR_INTEGRITY;
    return rc == 0 ? 0 : say(err, rc, s->log.author, "cannot read the checkpoint of size", size);
}

static int prove(struct source *s, uint64_t index, uint64_t size, struct proof_out *o, struct err *err)
{
    struct noted noted;
    if (index >= size)
        return say(err, ERR_PROOF, s->log.author, "no such entry in a tree of size", size);
    if (size > s->size)
        return say(err, ERR_NOT_FOUND, s->log.author, "not stored up to size", size);
    if (index < s->record.low.size)
        return say(err, ERR_NOT_FOUND, s->log.author, "pruned below entry", s->record.low.size);
    TRY(find_note(s, size, &noted, err));
    int rc = held_leaf(&s->log, index, o->leaf);
    if (rc == 0)
        rc = merkle_inclusion(index, size, held_node, &s->log, o->path, &o->count);
    if (rc == 0 && noted.note.len > 0 &&
        merkle_verify_inclusion(o->leaf, index, size, (const uint8_t(*)[HASH_LEN])o->path, o->count, noted.head.root) !=
            0)
        rc = ERR_INTEGRITY;
    if (rc != 0)
        return say(err, rc, s->log.author, "cannot prove entry", index);
    buf_put(&o->note, noted.note);
    return buf_ok(&o->note) ? 0 : err_set(err, ERR_NOMEM, "no memory for a proof");
}

int mirror_prove(struct store *store, struct bytes author, uint64_t index, uint64_t size, struct proof_out *ret,
                 struct err *err)
{
    struct source s;
    *ret = (struct proof_out){.count = 0};
    buf_init(&ret->note, CHECKPOINT_MAX);
    int rc = source_open(store, author, false, &s, err);
    if (rc == 0)
        rc = prove(&s, index, size, ret, err);
    source_close(&s);
    if (rc != 0)
        proof_done(ret);
    return rc;
}

void proof_done(struct proof_out *o)
{
    buf_done(&o->note);
}

/* ---- notes */

static bool copy_note(struct bytes note, struct buf *to)
{
    if (to == NULL)
        return true;
    buf_put(to, note);
    return buf_ok(to);
}

int mirror_notes(struct store *store, struct bytes author, struct buf *ret_note, struct buf *ret_confirmed,
                 struct buf *ret_cosigned, struct err *err)
{
    CLEANUP(source_close) struct source s;
    TRY(source_open(store, author, false, &s, err));

    if (!copy_note(author.len == 0 ? s.note : s.record.newest.note, ret_note) ||
        !copy_note(s.record.confirmed.note, ret_confirmed) || !copy_note(s.record.cosigned.note, ret_cosigned))
        return err_set(err, ERR_NOMEM, "no memory for checkpoints");
    return 0;
}

/* Confirmed is what was compared with what is here. */
static int put_confirmed(struct source *s, struct bytes note, struct bytes own, struct err *err)
{
    struct noted noted;
    uint8_t root[HASH_LEN];
    TRY(noted_make(note, &noted, err));
    if (noted.head.size <= s->record.confirmed.head.size || noted.head.size < s->record.low.size)
        return 0;
    if (noted.head.size > s->size)
        return say(err, ERR_NOT_FOUND, s->log.author, "not stored up to size", noted.head.size);
    int rc = held_root(&s->log, noted.head.size, root);
    if (rc != 0)
        return say(err, rc, s->log.author, "cannot read the tree of size", noted.head.size);
    if (!head_is(&noted.head, noted.head.size, root))
        return say(err, ERR_INTEGRITY, s->log.author, "the confirmed tree differs from the stored one at size",
                   noted.head.size);
    if (own.len > 0 && noted.head.size > s->head.size)
        TRY(tree_put_checkpoint(s->log.txn, noted.head.size, own, err));
    s->record.confirmed = noted;
    return record_put(s->log.txn, s->log.author, &s->record, err);
}

int mirror_put_own_confirmed(struct store *store, struct bytes note, size_t signed_len, struct err *err)
{
    CLEANUP(source_close) struct source s;
    TRY(source_open(store, OWN_LOG, true, &s, err));
    TRY(put_confirmed(&s, note, BYTES(note.p, signed_len), err));

    const int rc = store_commit(s.log.txn, err);
    s.log.txn = NULL;
    return rc;
}
