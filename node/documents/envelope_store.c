/* envelope_store: maintains the envelopes' rows and their indexes. */
#include "node/documents/envelope_store.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "common/documents/envelope_layout.h"
#include "common/documents/secret_name.h"
#include "node/documents/late_arrivals.h"
#include "node/documents/layout_index.h"
#include "node/documents/secret_index.h"
#include "node/store/store_rows.h"
#include <string.h>

#define NOTE_PREFIX "envelope/"
#define RECORD_PREFIX "card/"
#define OUTLINE_PREFIX "outline/"
#define INDEXED_KEY "indexed"
#define INDEXES 2u /* the last byte of that mark: 1 with names, as in release 0.4, and 2 with layouts too */

struct key {
    uint8_t at[128];
    size_t len;
};

/* ---- keys */

static void key_add(struct key *k, struct bytes part)
{
    if (part.len > 0)
        memcpy(k->at + k->len, part.p, part.len);
    k->len += part.len;
}

static struct key key_of(const char *prefix, struct bytes rest)
{
    struct key k = {.len = 0};
    key_add(&k, bytes_str(prefix));
    key_add(&k, rest);
    return k;
}

static struct bytes view(const struct key *k)
{
    return BYTES(k->at, k->len);
}

static struct key note_key(const uint8_t id[ENVELOPE_ID_LEN], const uint8_t hash[HASH_LEN])
{
    char hex[2 * HASH_LEN + 1];
    hex_encode(BYTES(id, ENVELOPE_ID_LEN), hex);
    struct key k = key_of(NOTE_PREFIX, bytes_str(hex));
    key_add(&k, bytes_str("/"));
    hex_encode(BYTES(hash, HASH_LEN), hex);
    key_add(&k, bytes_str(hex));
    return k;
}

static struct key record_key(const struct envelope_record *c)
{
    uint8_t numbers[16];
    struct key k = key_of(RECORD_PREFIX, BYTES_OF(c->id));
    key_add(&k, BYTES_OF(c->owner));
    u64be_put(~c->generation, numbers);
    u64be_put(~c->issued_ms, numbers + 8);
    key_add(&k, BYTES_OF(numbers));
    return k;
}

static struct key bytes_key(const uint8_t *owner)
{
    return key_of("bytes/", BYTES(owner, owner != NULL ? ED25519_PUBLIC_LEN : 0));
}

static int get(struct store_txn *t, struct key k, struct bytes *ret)
{
    return store_get(t, STORE_DOCUMENTS, view(&k), ret);
}

static int put(struct store_txn *t, struct key k, struct bytes value, struct err *err)
{
    return store_put(t, STORE_DOCUMENTS, view(&k), value, false, err);
}

static int drop(struct store_txn *t, struct key k)
{
    return store_drop(t, STORE_DOCUMENTS, view(&k));
}

/* ---- records */

struct envelope_record envelope_record_of(const struct document *envelope)
{
    struct envelope_record c = {
        .generation = envelope->version, .issued_ms = envelope->issued_ms, .expires_ms = envelope->expires_ms};
    memcpy(c.id, envelope->envelope.id, ENVELOPE_ID_LEN);
    memcpy(c.owner, envelope->envelope.owner, ED25519_PUBLIC_LEN);
    memcpy(c.hash, envelope->hash, HASH_LEN);
    c.origin = envelope->envelope.origin != c.generation ? envelope->envelope.origin : 0;
    return c;
}

struct secret_version envelope_record_version(const struct envelope_record *c)
{
    return (struct secret_version){c->generation, c->origin != 0 ? c->origin : c->generation};
}

static bool is_same_secret(const struct envelope_record *a, const struct envelope_record *b)
{
    return memcmp(a->id, b->id, ENVELOPE_ID_LEN) == 0 && memcmp(a->owner, b->owner, ED25519_PUBLIC_LEN) == 0;
}

static int record_read(struct bytes key, struct bytes value, struct envelope_record *ret)
{
    struct cursor k = {BYTES(key.p + strlen(RECORD_PREFIX), key.len - strlen(RECORD_PREFIX))}, v = {value};

    /* The key. */
    TRY(cursor_copy(&k, ret->id, ENVELOPE_ID_LEN));
    TRY(cursor_copy(&k, ret->owner, ED25519_PUBLIC_LEN));
    TRY(cursor_u64be(&k, &ret->generation));
    TRY(cursor_u64be(&k, &ret->issued_ms));
    ret->generation = ~ret->generation;
    ret->issued_ms = ~ret->issued_ms;

    /* The value. */
    TRY(cursor_copy(&v, ret->hash, HASH_LEN));
    TRY(cursor_u64be(&v, &ret->expires_ms));
    TRY(cursor_take(&v, HASH_LEN, &(struct bytes){}));
    if (v.left.len >= sizeof(ret->operation))
        return ERR_FORMAT;
    ret->operation[v.left.len] = '\0';
    return cursor_copy(&v, ret->operation, v.left.len);
}

struct scan {
    struct store_txn *txn;
    struct envelope_store_cursor *cursor;
    int rc;
    /* NULL: stop at the first record */
    bool (*visit)(void *arg, const struct envelope_record *c, enum envelope_rank rank);
    void *arg;
};

static enum envelope_rank rank_after(const struct envelope_store_cursor *p, const struct envelope_record *c)
{
    if (!p->has_begun || !is_same_secret(c, &p->last))
        return ENVELOPE_RANK_NEWEST;
    return c->generation != p->last.generation ? ENVELOPE_RANK_OLDER : ENVELOPE_RANK_RENEWED;
}

static bool on_record(void *arg, struct bytes key, struct bytes value)
{
    struct scan *s = arg;
    struct envelope_record c;
    if (!bytes_start_with(key, RECORD_PREFIX))
        return false;

    if (record_read(key, value, &c) != 0) {
        s->rc = ERR_STORAGE;
        return false;
    }

    c.origin = feed_store_origin(s->txn, c.hash);
    bool wants_more = s->visit != NULL && s->visit(s->arg, &c, rank_after(s->cursor, &c));

    /* is_at_end stays true only if no further record follows. */
    *s->cursor = (struct envelope_store_cursor){.has_begun = true, .is_at_end = wants_more, .last = c};
    return wants_more;
}

int envelope_store_seek(struct store_txn *t, const struct envelope_record *from, struct envelope_record *ret)
{
    struct envelope_store_cursor cursor = {.has_begun = false};
    struct scan s = {.txn = t, .cursor = &cursor};
    struct key k = record_key(from);
    TRY(store_scan(t, STORE_DOCUMENTS, view(&k), on_record, &s));
    TRY(s.rc);

    if (!cursor.has_begun)
        return ERR_NOT_FOUND;
    *ret = cursor.last;
    return 0;
}

int envelope_store_find(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                        uint64_t generation, uint64_t issued_ms, struct envelope_record *ret)
{
    struct envelope_record from = {.generation = generation, .issued_ms = issued_ms}, found;
    memcpy(from.owner, owner, ED25519_PUBLIC_LEN);
    memcpy(from.id, id, ENVELOPE_ID_LEN);

    TRY(envelope_store_seek(t, &from, &found));
    if (!is_same_secret(&from, &found))
        return ERR_NOT_FOUND;
    *ret = found;
    return 0;
}

bool envelope_store_has_generation(struct store_txn *t, const struct document *envelope, uint64_t issued_ms)
{
    const struct envelope *e = &envelope->envelope;
    struct envelope_record c;
    return envelope_store_find(t, e->owner, e->id, envelope->version, issued_ms, &c) == 0 &&
           c.generation == envelope->version;
}

int envelope_store_each(struct store_txn *t, struct envelope_store_cursor *cursor,
                        bool (*visit)(void *arg, const struct envelope_record *c, enum envelope_rank rank), void *arg)
{
    struct scan s = {.txn = t, .cursor = cursor, .visit = visit, .arg = arg};
    struct key from = cursor->has_begun ? record_key(&cursor->last) : key_of(RECORD_PREFIX, BYTES_NONE);
    if (cursor->has_begun) /* a zero byte makes the smallest key after the last one */
        key_add(&from, BYTES("", 1));

    cursor->is_at_end = true;
    TRY(store_scan(t, STORE_DOCUMENTS, view(&from), on_record, &s));
    return s.rc;
}

struct secret_scan {
    struct envelope_record secret;
    bool (*visit)(void *arg, const struct envelope_record *c);
    void *arg;
};

static bool on_version(void *arg, const struct envelope_record *c, enum envelope_rank)
{
    const struct secret_scan *s = arg;
    return is_same_secret(c, &s->secret) && s->visit(s->arg, c);
}

int envelope_store_each_of(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                           const uint8_t id[ENVELOPE_ID_LEN], bool (*visit)(void *arg, const struct envelope_record *c),
                           void *arg)
{
    struct secret_scan s = {.secret = {.generation = UINT64_MAX, .issued_ms = UINT64_MAX}, .visit = visit, .arg = arg};
    memcpy(s.secret.owner, owner, ED25519_PUBLIC_LEN);
    memcpy(s.secret.id, id, ENVELOPE_ID_LEN);

    struct envelope_store_cursor cursor = {.has_begun = true, .last = s.secret};
    return envelope_store_each(t, &cursor, on_version, &s);
}

/* ---- reading */

bool envelope_store_has(struct store_txn *t, const uint8_t hash[HASH_LEN])
{
    struct bytes id;
    return get(t, key_of("hash/", BYTES(hash, HASH_LEN)), &id) == 0;
}

static bool on_hash(void *arg, struct bytes key, [[maybe_unused]] struct bytes value)
{
    size_t *left = arg;
    if (!bytes_start_with(key, "hash/"))
        return false;

    (*left)--;
    return *left > 0;
}

bool envelope_store_exceeds(struct store_txn *t, size_t count)
{
    size_t left = count + 1;
    return store_scan(t, STORE_DOCUMENTS, bytes_str("hash/"), on_hash, &left) == 0 && left == 0;
}

int envelope_store_note(struct store_txn *t, const uint8_t hash[HASH_LEN], struct bytes *ret)
{
    struct bytes id;
    TRY(get(t, key_of("hash/", BYTES(hash, HASH_LEN)), &id));
    return id.len == ENVELOPE_ID_LEN ? get(t, note_key(id.p, hash), ret) : ERR_STORAGE;
}

static int read_number(struct store_txn *t, struct key k, uint64_t *ret)
{
    return store_get_numbers(t, STORE_DOCUMENTS, view(&k), ret, 1);
}

int envelope_store_bytes(struct store_txn *t, const uint8_t *owner, uint64_t *ret)
{
    return read_number(t, bytes_key(owner), ret);
}

int envelope_store_owned(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN], uint64_t *ret)
{
    return read_number(t, key_of("count/", BYTES(owner, ED25519_PUBLIC_LEN)), ret);
}

/* ---- writing */

/* In a store of release 0.2, the total size may have changed since this mark. In one of 0.3, it lacks its last byte. */
bool envelope_store_is_indexed(struct store_txn *t)
{
    struct cursor mark = {BYTES_NONE};
    uint64_t all = 0, indexed = 0;
    if (store_get(t, STORE_FEED, bytes_str(INDEXED_KEY), &mark.left) == 0 &&
        (cursor_u64be(&mark, &indexed) != 0 || mark.left.len == 0 || mark.left.p[0] != INDEXES))
        return false;

    return envelope_store_bytes(t, NULL, &all) == 0 && all == indexed;
}

static int mark_feed_complete(struct store_txn *t, struct err *err)
{
    uint64_t all = 0;
    uint8_t value[9] = {[8] = INDEXES};
    TRY(envelope_store_bytes(t, NULL, &all));
    u64be_put(all, value);
    return store_put(t, STORE_FEED, bytes_str(INDEXED_KEY), BYTES_OF(value), false, err);
}

static int change_number(struct store_txn *t, struct key k, size_t more, size_t less, struct err *err)
{
    return store_change_number(t, STORE_DOCUMENTS, view(&k), more, less, err);
}

int envelope_store_count(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN], size_t more, size_t less,
                         struct err *err)
{
    bool was_complete = envelope_store_is_indexed(t);
    TRY(change_number(t, bytes_key(owner), more, less, err));
    TRY(change_number(t, bytes_key(NULL), more, less, err));
    TRY(change_number(t, key_of("count/", BYTES(owner, ED25519_PUBLIC_LEN)), more > 0, less > 0, err));

    if (!was_complete)
        return 0;
    return mark_feed_complete(t, err);
}

static struct feed_row row_of(const struct envelope_record *c)
{
    struct feed_row row = {.type = DOCUMENT_ENVELOPE, .version = c->generation, .origin = c->origin};
    memcpy(row.hash, c->hash, HASH_LEN);
    memcpy(row.owner, c->owner, ED25519_PUBLIC_LEN);
    memcpy(row.id, c->id, ENVELOPE_ID_LEN);
    return row;
}

void envelope_store_find_name(struct store_txn *t, const uint8_t hash[HASH_LEN], char ret[SECRET_NAME_MAX + 1])
{
    struct cursor note = {BYTES_NONE};
    struct bytes line;
    memset(ret, 0, SECRET_NAME_MAX + 1);
    (void)!envelope_store_note(t, hash, &note.left);

    while (ret[0] == '\0' && note.left.len > 0 && cursor_line(&note, &line) == 0 && line.len > 0)
        if (bytes_take_prefix(&line, SECRET_NAME_LINE) && line.len <= SECRET_NAME_MAX)
            memcpy(ret, line.p, line.len);
}

static int list_record(struct store_txn *t, const struct envelope_record *c, struct err *err)
{
    struct feed_row row = row_of(c);
    char name[SECRET_NAME_MAX + 1];
    envelope_store_find_name(t, c->hash, name);
    TRY(secret_index_put_name(t, &row, bytes_str(name), err));

    int rc = feed_store_find(t, c->hash, &row);
    if (rc != ERR_NOT_FOUND)
        return rc;

    row = row_of(c);
    TRY(feed_store_add(t, &row, err));
    return secret_index_put(t, &row, c->issued_ms, err);
}

/* An envelope with new repair records moves to the end of the feed, so that other nodes fetch it again. */
static int list_repairs(struct store_txn *t, const struct document *d, struct err *err)
{
    struct feed_row row;
    TRY(feed_store_find(t, d->hash, &row));
    if (hash_equal(row.repairs, d->envelope.repairs.digest))
        return 0;
    memcpy(row.repairs, d->envelope.repairs.digest, HASH_LEN);
    return feed_store_add(t, &row, err);
}

static int put_record(struct store_txn *t, const struct document *d, struct err *err)
{
    struct envelope_record c = envelope_record_of(d);
    CLEANUP(buf_done) struct buf value;
    buf_init(&value, 256);
    buf_put(&value, BYTES_OF(c.hash));
    buf_u64be(&value, c.expires_ms);
    buf_put(&value, BYTES((uint8_t[HASH_LEN]){}, HASH_LEN));
    buf_str(&value, d->envelope.operation);
    if (!buf_ok(&value))
        return ERR_NOMEM;

    TRY(put(t, record_key(&c), buf_view(&value), err));
    TRY(layout_index_put(t, d, err));
    return list_record(t, &c, err);
}

int envelope_store_put(struct store_txn *t, const struct document *envelope, struct err *err)
{
    const struct envelope *e = &envelope->envelope;
    struct bytes before = BYTES_NONE;
    size_t replaced = envelope_store_note(t, envelope->hash, &before) == 0 ? before.len : 0;

    TRY(put(t, note_key(e->id, envelope->hash), envelope->note, err));
    TRY(put(t, key_of("hash/", BYTES_OF(envelope->hash)), BYTES_OF(e->id), err));
    TRY(put_record(t, envelope, err));
    TRY(list_repairs(t, envelope, err));
    return envelope_store_count(t, e->owner, envelope->note.len, replaced, err);
}

static int delete_record(struct store_txn *t, const struct envelope_record *c, struct err *err)
{
    struct bytes note = BYTES_NONE;
    struct feed_row row = row_of(c);
    char name[SECRET_NAME_MAX + 1];
    TRY(feed_store_delete(t, c->hash));
    TRY(layout_index_delete(t, c->hash));
    TRY(late_arrivals_forget(t, c->hash));
    TRY(secret_index_delete(t, &row, c->issued_ms));

    envelope_store_find_name(t, c->hash, name);
    TRY(secret_index_delete_name(t, &row, bytes_str(name)));

    if (envelope_store_note(t, c->hash, &note) == 0)
        TRY(envelope_store_count(t, c->owner, 0, note.len, err));

    TRY(drop(t, note_key(c->id, c->hash)));
    TRY(drop(t, key_of("hash/", BYTES_OF(c->hash))));
    return drop(t, record_key(c));
}

/* Does not verify the signature, because this node stored the envelope itself. */
static int parse(struct bytes note, struct document **ret)
{
    struct document *d = NULL;
    TRY(document_parse_note(note, "store", &d, NULL));
    if (d->type != DOCUMENT_ENVELOPE) {
        document_unref(d);
        return ERR_FORMAT;
    }
    *ret = d;
    return 0;
}

int envelope_store_delete(struct store_txn *t, struct bytes note, struct err *err)
{
    struct document *d = NULL;
    TRY(parse(note, &d));
    struct envelope_record c = envelope_record_of(d);
    document_unref(d);
    return delete_record(t, &c, err);
}

/* Commits the transaction if rc is 0, and aborts it otherwise. */
static int finish(struct store_txn *t, int rc, const char *what, struct err *err)
{
    if (rc == 0)
        return store_commit(t, err);
    store_abort(t);
    return err_set(err, rc, "the stored envelopes cannot be %s: %s", what, err_advice_text(rc));
}

int envelope_store_delete_records(struct store *s, const struct envelope_record *records, size_t count, struct err *err)
{
    struct store_txn *t = NULL;
    TRY(store_begin(s, true, &t, err));
    int rc = 0;
    for (size_t i = 0; i < count && rc == 0; i++)
        rc = delete_record(t, &records[i], err);
    return finish(t, rc, "deleted", err);
}

/* ---- a store of release 0.1 */

struct old_row {
    struct key key;
    struct bytes note; /* empty: there is none */
};

static int next_old_row(struct store_txn *t, struct old_row *r)
{
    struct bytes key;
    TRY(store_seek(t, STORE_DOCUMENTS, STORE_KEY(view(&r->key), BYTES("", 1)), &key, &r->note));

    if (bytes_start_with(key, NOTE_PREFIX) && key.len < sizeof(r->key.at))
        r->key = key_of("", key);
    else
        r->note = BYTES_NONE;
    return 0;
}

static int add_indexes(struct store_txn *t, const struct document *d, size_t note_len, struct err *err)
{
    TRY(put(t, key_of("hash/", BYTES_OF(d->hash)), BYTES_OF(d->envelope.id), err));
    TRY(put_record(t, d, err));
    return envelope_store_count(t, d->envelope.owner, note_len, 0, err);
}

/* A damaged envelope is left alone here, and is reported when the node loads it. */
static int index_note(struct store_txn *t, struct bytes note, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    const int rc = parse(note, &d);
    if (rc != 0)
        return rc == ERR_NOMEM ? rc : 0;

    if (envelope_store_has(t, d->hash))
        return 0;
    return add_indexes(t, d, note.len, err);
}

static int index_all(struct store_txn *t, struct err *err)
{
    struct old_row r = {.key = key_of(NOTE_PREFIX, BYTES_NONE)};
    for (;;) {
        TRY(next_old_row(t, &r));
        if (r.note.len == 0)
            return 0;
        TRY(index_note(t, r.note, err));
    }
}

int envelope_store_migrate(struct store *s, struct err *err)
{
    struct store_txn *t = NULL;
    struct old_row r = {.key = key_of(NOTE_PREFIX, BYTES_NONE)};
    struct bytes all;

    TRY(store_begin(s, false, &t, err));
    bool is_due = get(t, bytes_key(NULL), &all) == ERR_NOT_FOUND && next_old_row(t, &r) == 0 && r.note.len > 0;
    store_abort(t);
    if (!is_due)
        return 0;

    TRY(store_begin(s, true, &t, err));
    int rc = index_all(t, err);
    return finish(t, rc, "indexed", err);
}

/* ---- a store that release 0.2, 0.3 or 0.4 has written to */

static bool take_one(void *ret, const struct envelope_record *c, enum envelope_rank)
{
    *(struct envelope_record *)ret = *c;
    return false;
}

/* A damaged envelope gets no layout, and is reported when the node loads it. */
static int list_layout(struct store_txn *t, const struct envelope_record *c, struct err *err)
{
    struct bytes note;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    int rc = envelope_store_note(t, c->hash, &note);
    if (rc == 0)
        rc = parse(note, &d);
    if (rc != 0)
        return rc == ERR_NOMEM ? rc : 0;

    return layout_index_put(t, d, err);
}

static int list_all(struct store_txn *t, struct err *err)
{
    struct envelope_store_cursor cursor = {.has_begun = false};
    struct envelope_record c = {.generation = 0};
    for (;;) {
        TRY(envelope_store_each(t, &cursor, take_one, &c));
        if (cursor.is_at_end)
            return mark_feed_complete(t, err);
        TRY(list_record(t, &c, err));
        TRY(list_layout(t, &c, err));
    }
}

int envelope_store_complete_feed(struct store *s, struct err *err)
{
    struct store_txn *t = NULL;

    TRY(store_begin(s, false, &t, err));
    bool is_complete = envelope_store_is_indexed(t);
    store_abort(t);
    if (is_complete)
        return 0;

    TRY(store_begin(s, true, &t, err));
    int rc = list_all(t, err);
    return finish(t, rc, "indexed", err);
}

/* ---- a store that release 0.11 or an earlier one has written to */

/* Returns ERR_NOT_FOUND if there is no such row. */
static int find_outline(struct store_txn *t, struct key *ret)
{
    struct bytes key, value;
    TRY(store_seek(t, STORE_DOCUMENTS, bytes_str(OUTLINE_PREFIX), &key, &value));
    if (!bytes_start_with(key, OUTLINE_PREFIX) || key.len > sizeof(ret->at))
        return ERR_NOT_FOUND;

    *ret = key_of("", key);
    return 0;
}

static int drop_outlines(struct store_txn *t)
{
    for (;;) {
        struct key k;
        const int rc = find_outline(t, &k);
        if (rc != 0)
            return rc == ERR_NOT_FOUND ? 0 : rc;
        TRY(drop(t, k));
    }
}

int envelope_store_drop_outlines(struct store *s, struct err *err)
{
    struct store_txn *t = NULL;

    TRY(store_begin(s, false, &t, err));
    const bool has_none = find_outline(t, &(struct key){}) == ERR_NOT_FOUND;
    store_abort(t);
    if (has_none)
        return 0;

    TRY(store_begin(s, true, &t, err));
    return finish(t, drop_outlines(t), "cleared of an unused index", err);
}
