/* stored_parts: writes only the parts that have changed, and reads them back at the start. */
#include "node/documents/stored_parts.h"
#include "common/base/cleanup.h"
#include "common/documents/shelf_parts.h"
#include "node/store/store_rows.h"
#include <stdio.h>
#include <string.h>

#define PREFIX "part/"

static int load_stored(struct store_txn *t, struct parts *p, const uint8_t hash[HASH_LEN])
{
    struct bytes text;
    TRY(store_get(t, STORE_DOCUMENTS, HASH_KEY(PREFIX, hash), &text));
    return parts_add(p, text, "store", NULL);
}

/* ---- writing */

/* Returns the parts that this row names, with only their index loaded, or NULL. */
static struct parts *named_by(struct store_txn *t, const char *record, enum part_list list)
{
    struct bytes hash;
    struct parts *p = NULL;
    if (store_get(t, STORE_DOCUMENTS, bytes_str(record), &hash) == 0 && hash.len == HASH_LEN &&
        parts_new(list, hash.p, &p) == 0)
        (void)!load_stored(t, p, p->hash); /* If the index is missing, its parts are never deleted. */
    return p;
}

/* The number p->count means the index. */
static const uint8_t *hash_of(const struct parts *p, unsigned number)
{
    return number < p->count ? p->hashes[number] : p->hash;
}

static bool is_named_too(const struct parts *p, unsigned number, const struct parts *other)
{
    return number < p->count ? parts_have_in_common(p, other, number)
                             : other != NULL && hash_equal(p->hash, other->hash);
}

static int put_one(struct store_txn *t, const struct parts *p, unsigned number, struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, DOCUMENT_MAX);
    if (number < p->count)
        part_write(p->at[number], &text);
    else
        parts_write_index(p, &text);
    if (!buf_ok(&text))
        return ERR_NOMEM;

    return store_put(t, STORE_DOCUMENTS, HASH_KEY(PREFIX, hash_of(p, number)), buf_view(&text), false, err);
}

static int replace_parts(struct store_txn *t, const struct parts *next, const struct parts *previous,
                         const struct parts *kept, bool repair, struct err *err)
{
    if (next != NULL)
        for (unsigned i = 0; i <= next->count; i++)
            if (repair || (!is_named_too(next, i, previous) && !is_named_too(next, i, kept)))
                TRY(put_one(t, next, i, err));

    if (previous == NULL)
        return 0;

    for (unsigned i = 0; i <= previous->count; i++)
        if (!is_named_too(previous, i, next) && !is_named_too(previous, i, kept))
            TRY(store_drop(t, STORE_DOCUMENTS, HASH_KEY(PREFIX, hash_of(previous, i))));
    return 0;
}

int stored_parts_put(struct store_txn *t, const struct document *d, bool as_baseline, bool repair, struct err *err)
{
    enum part_list list = d->type == DOCUMENT_INVENTORY ? PART_DEVICES : PART_REVOKED;
    char own[32], other[32];
    if (d->type != DOCUMENT_INVENTORY && d->type != DOCUMENT_STATUS)
        return 0;

    (void)snprintf(own, sizeof(own), "parts/%s/%s", document_type_name(d->type), as_baseline ? SHELF_BASELINE : "");
    (void)snprintf(other, sizeof(other), "parts/%s/%s", document_type_name(d->type), as_baseline ? "" : SHELF_BASELINE);

    CLEANUP_POINTER(parts_unref) struct parts *previous = named_by(t, own, list), *kept = named_by(t, other, list);
    TRY(replace_parts(t, d->parts, previous, kept, repair, err));

    if (d->parts != NULL)
        return store_put(t, STORE_DOCUMENTS, bytes_str(own), BYTES_OF(d->parts->hash), false, err);
    if (previous == NULL)
        return 0;
    return store_drop(t, STORE_DOCUMENTS, bytes_str(own));
}

/* ---- reading */

/* Falls back to the documents directory. Returns false if the store lacks the part. */
static bool load_part(const struct node *n, struct store_txn *t, struct parts *p, const uint8_t hash[HASH_LEN])
{
    if (t != NULL && load_stored(t, p, hash) == 0)
        return true;
    if (n->config->documents != NULL)
        (void)!parts_add_file(p, n->config->documents, hash, NULL); /* the shelf reports a missing part */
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

    /* Load the index first, and then the parts that it names and that the shelf lacks. */
    shelf_share_parts(n->shelf, p);
    bool has_all = p->count > 0 || load_part(n, t, p, p->hash);
    shelf_share_parts(n->shelf, p);
    for (unsigned i = 0; i < p->count; i++)
        if (p->at[i] == NULL && !load_part(n, t, p, p->hashes[i]))
            has_all = false;

    store_abort(t);
    shelf_preload_parts(n->shelf, p);
    parts_unref(p);
    return has_all;
}
