/* stored_parts: parts into the store, and back. */
#include "node/documents/stored_parts.h"
#include "common/documents/shelf_parts.h"
#include <stdio.h>
#include <string.h>

#define PREFIX "part/"

struct key {
    uint8_t at[sizeof(PREFIX) - 1 + HASH_LEN];
};

static struct key key_of(const uint8_t hash[HASH_LEN])
{
    struct key k;
    memcpy(k.at, PREFIX, sizeof(PREFIX) - 1);
    memcpy(k.at + sizeof(PREFIX) - 1, hash, HASH_LEN);
    return k;
}

static int take_stored(struct store_txn *t, struct parts *p, const uint8_t hash[HASH_LEN])
{
    const struct key k = key_of(hash);
    struct bytes text;
    TRY(store_get(t, STORE_DOCUMENTS, BYTES_OF(k.at), &text));
    return parts_add(p, text, "store", NULL);
}

/* ---- writing */

/* With its index alone, or NULL. */
static struct parts *named_by(struct store_txn *t, const char *record, enum part_list list)
{
    struct bytes hash;
    struct parts *p = NULL;
    if (store_get(t, STORE_DOCUMENTS, bytes_str(record), &hash) == 0 && hash.len == HASH_LEN &&
        parts_new(list, hash.p, &p) == 0)
        (void)!take_stored(t, p, p->hash); /* without it, its parts stay for good */
    return p;
}

/* number: p->count for the index. */
static const uint8_t *hash_of(const struct parts *p, unsigned number)
{
    return number < p->count ? p->hashes[number] : p->hash;
}

static bool is_named_too(const struct parts *p, unsigned number, const struct parts *other)
{
    return number < p->count ? parts_have_in_common(p, other, number)
                             : other != NULL && memcmp(p->hash, other->hash, HASH_LEN) == 0;
}

static int put_one(struct store_txn *t, const struct parts *p, unsigned number, struct err *err)
{
    const struct key k = key_of(hash_of(p, number));
    struct buf text;
    buf_init(&text, DOCUMENT_MAX);
    if (number < p->count)
        part_write(p->at[number], &text);
    else
        parts_write_index(p, &text);
    int rc = buf_ok(&text) ? store_put(t, STORE_DOCUMENTS, BYTES_OF(k.at), buf_view(&text), false, err) : ERR_NOMEM;
    buf_done(&text);
    return rc;
}

static int delete_key(struct store_txn *t, struct bytes key)
{
    int rc = store_delete(t, STORE_DOCUMENTS, key);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int exchange(struct store_txn *t, const struct parts *is, const struct parts *was, const struct parts *beside,
                    bool mends, struct err *err)
{
    for (unsigned i = 0; is != NULL && i <= is->count; i++)
        if (mends || (!is_named_too(is, i, was) && !is_named_too(is, i, beside)))
            TRY(put_one(t, is, i, err));
    for (unsigned i = 0; was != NULL && i <= was->count; i++) {
        const struct key k = key_of(hash_of(was, i));
        if (!is_named_too(was, i, is) && !is_named_too(was, i, beside))
            TRY(delete_key(t, BYTES_OF(k.at)));
    }
    return 0;
}

int stored_parts_put(struct store_txn *t, const struct document *d, bool as_step, bool mends, struct err *err)
{
    enum part_list list = d->type == DOCUMENT_INVENTORY ? PART_DEVICES : PART_REVOKED;
    char own[32], other[32];
    if (d->type != DOCUMENT_INVENTORY && d->type != DOCUMENT_STATUS)
        return 0;
    (void)snprintf(own, sizeof(own), "parts/%s/%s", document_type_name(d->type), as_step ? SHELF_STEP : "");
    (void)snprintf(other, sizeof(other), "parts/%s/%s", document_type_name(d->type), as_step ? "" : SHELF_STEP);
    struct parts *was = named_by(t, own, list), *beside = named_by(t, other, list);
    int rc = exchange(t, d->parts, was, beside, mends, err);
    if (rc == 0 && d->parts != NULL)
        rc = store_put(t, STORE_DOCUMENTS, bytes_str(own), BYTES_OF(d->parts->hash), false, err);
    else if (rc == 0 && was != NULL)
        rc = delete_key(t, bytes_str(own));
    parts_unref(was);
    parts_unref(beside);
    return rc;
}

/* ---- reading */

/* False: the store has it not. */
static bool take(const struct node *n, struct store_txn *t, struct parts *p, const uint8_t hash[HASH_LEN])
{
    if (t != NULL && take_stored(t, p, hash) == 0)
        return true;
    if (n->config->documents != NULL)
        (void)!parts_add_file(p, n->config->documents, hash, NULL); /* the shelf says that it is missing */
    return false;
}

bool stored_parts_lend(const struct node *n, struct bytes note)
{
    struct parts *p = NULL;
    struct store_txn *t = NULL;
    if (parts_from_text(note, "", &p, NULL) != 0 || p == NULL)
        return true;
    if (n->store == NULL || store_begin(n->store, false, &t, NULL) != 0)
        t = NULL;
    shelf_share_parts(n->shelf, p);
    bool has_all = p->count > 0 || take(n, t, p, p->hash);
    shelf_share_parts(n->shelf, p);
    for (unsigned i = 0; i < p->count; i++)
        if (p->at[i] == NULL && !take(n, t, p, p->hashes[i]))
            has_all = false;
    store_abort(t);
    shelf_preload_parts(n->shelf, p);
    parts_unref(p);
    return has_all;
}
