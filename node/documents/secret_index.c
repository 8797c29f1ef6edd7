/* secret_index: encodes the keys, and adds and deletes rows. */
#include "node/documents/secret_index.h"
#include <string.h>

static struct secret_index_key key_of(const struct feed_row *envelope, uint64_t issued_ms)
{
    struct secret_index_key k;
    memcpy(k.prefix, SECRET_INDEX_PREFIX, sizeof(k.prefix));
    memcpy(k.owner, envelope->owner, sizeof(k.owner));
    memcpy(k.id, envelope->id, sizeof(k.id));
    u64be_put(~envelope->version, k.numbers);
    u64be_put(~issued_ms, k.numbers + 8);
    return k;
}

int secret_index_put(struct store_txn *t, const struct feed_row *envelope, uint64_t issued_ms, struct err *err)
{
    struct secret_index_key k = key_of(envelope, issued_ms);
    return store_put(t, STORE_FEED, BYTES(&k, sizeof(k)), BYTES_OF(envelope->hash), false, err);
}

int secret_index_put_record(struct store_txn *t, const struct feed_row *record, struct err *err)
{
    struct feed_row row = *record;
    row.version = SECRET_INDEX_RECORD;
    return secret_index_put(t, &row, UINT64_MAX - 1, err);
}

int secret_index_delete(struct store_txn *t, const struct feed_row *envelope, uint64_t issued_ms)
{
    struct secret_index_key k = key_of(envelope, issued_ms);
    int rc = store_delete(t, STORE_FEED, BYTES(&k, sizeof(k)));
    return rc == ERR_NOT_FOUND ? 0 : rc;
}
