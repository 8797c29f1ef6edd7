/* store_erase: keys are collected, then deleted: a scan's visit may not write. */
#include "node/store/store_erase.h"
#include <stdlib.h>
#include <string.h>

struct batch {
    struct bytes end;
    size_t count;
    uint8_t key[ERASE_BATCH][ERASE_KEY_MAX];
};

static bool collect(void *arg, struct bytes key, [[maybe_unused]] struct bytes value)
{
    struct batch *b = arg;
    if (b->count == ERASE_BATCH || key.len != b->end.len || memcmp(key.p, b->end.p, key.len) >= 0)
        return false;
    memcpy(b->key[b->count++], key.p, key.len);
    return true;
}

static int erase_batch(struct store *s, enum store_table table, struct bytes from, struct batch *b, struct err *err)
{
    struct store_txn *t = NULL;
    b->count = 0;
    TRY(store_begin(s, true, &t, err));
    int rc = store_scan(t, table, from, collect, b);
    for (size_t i = 0; i < b->count && rc == 0; i++)
        rc = store_delete(t, table, BYTES(b->key[i], from.len));
    if (rc == 0 && b->count > 0)
        return store_commit(t, err);
    store_abort(t);
    return rc == 0 ? 0 : err_set(err, rc, "cannot delete old rows");
}

int store_erase(struct store *s, enum store_table table, struct bytes from, struct bytes end, uint64_t *ret_count,
                struct err *err)
{
    *ret_count = 0;
    if (from.len == 0 || from.len > ERASE_KEY_MAX || from.len != end.len)
        return err_set(err, ERR_INTERNAL, "cannot delete rows between keys of %zu and %zu bytes", from.len, end.len);
    struct batch *b = malloc(sizeof(*b));
    if (b == NULL)
        return err_set(err, ERR_NOMEM, "no memory to remove rows");
    b->end = end;
    int rc = 0;
    do {
        rc = erase_batch(s, table, from, b, err);
        *ret_count += rc == 0 ? b->count : 0;
    } while (rc == 0 && b->count == ERASE_BATCH);
    free(b);
    return rc;
}
