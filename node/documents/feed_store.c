/* feed_store: encodes the feed's rows and keeps their chain of hashes. */
#include "node/documents/feed_store.h"
#include "common/base/macros.h"
#include "node/store/store_rows.h"
#include <string.h>

#define HEAD_KEY "head"
#define ROW_PREFIX "row/"
#define HASH_PREFIX "at/"
#define REPAIRS_PREFIX "repairs/"
#define ORIGIN_PREFIX "origin/"

/* These structs have only byte arrays, so they are their own encoding. */
struct row_key {
    uint8_t prefix[sizeof(ROW_PREFIX) - 1], number[8];
};
struct row_value {
    uint8_t chain[HASH_LEN], type, version[8], hash[HASH_LEN], owner[ED25519_PUBLIC_LEN], id[ENVELOPE_ID_LEN];
};
struct head_value {
    uint8_t number[8], chain[HASH_LEN];
};

static struct row_key row_key(uint64_t number)
{
    struct row_key k;
    memcpy(k.prefix, ROW_PREFIX, sizeof(k.prefix));
    u64be_put(number, k.number);
    return k;
}

static uint64_t number_of(const uint8_t encoded[8])
{
    struct cursor c = {BYTES(encoded, 8)};
    uint64_t number = 0;
    return cursor_u64be(&c, &number) == 0 ? number : 0;
}

static int get(struct store_txn *t, struct bytes key, void *ret, size_t len)
{
    struct bytes value;
    TRY(store_get(t, STORE_FEED, key, &value));
    if (value.len != len)
        return ERR_STORAGE;
    memcpy(ret, value.p, len);
    return 0;
}

static struct feed_row row_of(const struct row_value *v)
{
    struct feed_row row = {.type = v->type < DOCUMENT_TYPE_COUNT ? (enum document_type)v->type : DOCUMENT_NONE,
                           .version = number_of(v->version)};
    memcpy(row.hash, v->hash, HASH_LEN);
    memcpy(row.owner, v->owner, ED25519_PUBLIC_LEN);
    memcpy(row.id, v->id, ENVELOPE_ID_LEN);
    return row;
}

static int find_key(struct store_txn *t, const uint8_t hash[HASH_LEN], struct row_key *ret)
{
    *ret = row_key(0);
    return get(t, HASH_KEY(HASH_PREFIX, hash), ret->number, sizeof(ret->number));
}

/* ---- reading */

uint64_t feed_store_origin(struct store_txn *t, const uint8_t hash[HASH_LEN])
{
    uint8_t origin[8];
    return get(t, HASH_KEY(ORIGIN_PREFIX, hash), origin, sizeof(origin)) == 0 ? number_of(origin) : 0;
}

void feed_store_complete_row(struct store_txn *t, struct feed_row *row)
{
    row->origin = feed_store_origin(t, row->hash);
    if (get(t, HASH_KEY(REPAIRS_PREFIX, row->hash), row->repairs, HASH_LEN) != 0)
        memset(row->repairs, 0, HASH_LEN);
}

struct bytes feed_store_repairs(const struct feed_row *row)
{
    return bytes_is_zero(BYTES_OF(row->repairs)) ? BYTES_NONE : BYTES_OF(row->repairs);
}

int feed_store_find(struct store_txn *t, const uint8_t hash[HASH_LEN], struct feed_row *ret)
{
    struct row_key key;
    struct row_value value;
    TRY(find_key(t, hash, &key));
    TRY(get(t, BYTES_OF_VALUE(key), &value, sizeof(value)));

    *ret = row_of(&value);
    feed_store_complete_row(t, ret);
    return 0;
}

int feed_store_head(struct store_txn *t, struct feed_position *ret)
{
    struct head_value head = {.number = {0}};
    int rc = get(t, bytes_str(HEAD_KEY), &head, sizeof(head));
    if (rc != 0 && rc != ERR_NOT_FOUND)
        return rc;

    ret->number = number_of(head.number);
    memcpy(ret->chain, head.chain, HASH_LEN);
    return 0;
}

static void next_chain(const uint8_t chain[HASH_LEN], const uint8_t hash[HASH_LEN], uint8_t ret[HASH_LEN])
{
    uint8_t link[2 * HASH_LEN];
    memcpy(link, chain, HASH_LEN);
    memcpy(link + HASH_LEN, hash, HASH_LEN);
    sha256(BYTES_OF(link), ret);
}

/* If the position's own row has been deleted, the chain of the next row still confirms it. */
static bool is_position(struct store_txn *t, const struct feed_position *at, const struct feed_position *head)
{
    struct row_key key = row_key(at->number), next_key = row_key(at->number + 1);
    struct row_value value;
    uint8_t expected[HASH_LEN];

    if (at->number == head->number)
        return hash_equal(at->chain, head->chain);

    if (get(t, BYTES_OF_VALUE(key), &value, sizeof(value)) == 0)
        return hash_equal(at->chain, value.chain);

    if (get(t, BYTES_OF_VALUE(next_key), &value, sizeof(value)) != 0)
        return false;
    next_chain(at->chain, value.hash, expected);
    return hash_equal(expected, value.chain);
}

struct scan {
    struct store_txn *txn;
    struct feed_position *at;
    bool (*visit)(void *arg, const struct feed_row *row);
    void *arg;
    bool is_cut;
};

static bool on_row(void *arg, struct bytes key, struct bytes value)
{
    struct scan *s = arg;
    struct row_value v;
    if (key.len != sizeof(struct row_key) || memcmp(key.p, ROW_PREFIX, strlen(ROW_PREFIX)) != 0)
        return false;
    if (value.len != sizeof(v))
        return true;

    memcpy(&v, value.p, sizeof(v));
    struct feed_row row = row_of(&v);
    feed_store_complete_row(s->txn, &row);
    s->is_cut = !s->visit(s->arg, &row);
    if (s->is_cut)
        return false;

    s->at->number = number_of(key.p + strlen(ROW_PREFIX));
    memcpy(s->at->chain, v.chain, HASH_LEN);
    return true;
}

int feed_store_each(struct store_txn *t, struct feed_position *at, bool (*visit)(void *arg, const struct feed_row *row),
                    void *arg)
{
    struct scan s = {.txn = t, .at = at, .visit = visit, .arg = arg};
    struct feed_position head;
    TRY(feed_store_head(t, &head));

    if (!is_position(t, at, &head))
        *at = (struct feed_position){.number = 0};

    struct row_key from = row_key(at->number + 1);
    TRY(store_scan(t, STORE_FEED, BYTES_OF_VALUE(from), on_row, &s));
    if (!s.is_cut)
        *at = head;
    return 0;
}

int feed_store_next_key(struct store_txn *t, void *key, size_t key_len, size_t common_len, void *ret_value,
                        size_t value_len)
{
    struct bytes next, value;
    TRY(store_seek(t, STORE_FEED, STORE_KEY(BYTES(key, key_len), BYTES("", 1)), &next, &value));
    if (next.len != key_len || memcmp(next.p, key, common_len) != 0)
        return ERR_NOT_FOUND;
    if (value.len != value_len)
        return ERR_STORAGE;

    memcpy(key, next.p, key_len);
    memcpy(ret_value, value.p, value_len);
    return 0;
}

/* ---- writing */

static int delete_row(struct store_txn *t, const uint8_t hash[HASH_LEN])
{
    struct row_key key;
    TRY(find_key(t, hash, &key));

    TRY(store_delete(t, STORE_FEED, HASH_KEY(HASH_PREFIX, hash)));
    TRY(store_delete(t, STORE_FEED, BYTES_OF_VALUE(key)));
    return store_delete(t, STORE_FEED, HASH_KEY(REPAIRS_PREFIX, hash));
}

int feed_store_delete(struct store_txn *t, const uint8_t hash[HASH_LEN])
{
    TRY(store_drop(t, STORE_FEED, HASH_KEY(ORIGIN_PREFIX, hash)));

    const int rc = delete_row(t, hash);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int feed_store_add(struct store_txn *t, const struct feed_row *row, struct err *err)
{
    struct feed_position last;
    struct head_value head;
    struct row_value value = {.type = (uint8_t)row->type};

    TRY(feed_store_delete(t, row->hash));
    TRY(feed_store_head(t, &last));
    next_chain(last.chain, row->hash, head.chain);
    u64be_put(last.number + 1, head.number);

    memcpy(value.chain, head.chain, HASH_LEN);
    u64be_put(row->version, value.version);
    memcpy(value.hash, row->hash, HASH_LEN);
    memcpy(value.owner, row->owner, ED25519_PUBLIC_LEN);
    memcpy(value.id, row->id, ENVELOPE_ID_LEN);

    struct row_key key = row_key(last.number + 1);
    TRY(store_put(t, STORE_FEED, BYTES_OF_VALUE(key), BYTES_OF_VALUE(value), false, err));
    TRY(store_put(t, STORE_FEED, HASH_KEY(HASH_PREFIX, row->hash), BYTES_OF(key.number), false, err));

    if (feed_store_repairs(row).len > 0)
        TRY(store_put(t, STORE_FEED, HASH_KEY(REPAIRS_PREFIX, row->hash), BYTES_OF(row->repairs), false, err));

    if (row->origin != 0)
        TRY(store_put_numbers(t, STORE_FEED, HASH_KEY(ORIGIN_PREFIX, row->hash), &row->origin, 1, err));

    return store_put(t, STORE_FEED, bytes_str(HEAD_KEY), BYTES_OF_VALUE(head), false, err);
}

int feed_store_add_document(struct store_txn *t, const struct document *d, struct err *err)
{
    struct feed_row row = {.type = d->type, .version = d->version};
    memcpy(row.hash, d->hash, HASH_LEN);
    return feed_store_add(t, &row, err);
}
