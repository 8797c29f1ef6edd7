/* late_arrivals: keeps one empty row for each hash. */
#include "node/documents/late_arrivals.h"
#include "common/base/macros.h"
#include <string.h>

struct late_key { /* It has only byte arrays, so it is its own encoding. */
    uint8_t kind, hash[HASH_LEN];
};

static struct late_key late_key(const uint8_t hash[HASH_LEN])
{
    struct late_key k = {.kind = 'l'};
    memcpy(k.hash, hash, HASH_LEN);
    return k;
}

int late_arrivals_add(struct store_txn *t, const uint8_t hash[HASH_LEN], struct err *err)
{
    const struct late_key key = late_key(hash);
    return store_put(t, STORE_RESERVATIONS, BYTES_OF_VALUE(key), bytes_str(""), false, err);
}

int late_arrivals_forget(struct store_txn *t, const uint8_t hash[HASH_LEN])
{
    const struct late_key key = late_key(hash);
    int rc = store_delete(t, STORE_RESERVATIONS, BYTES_OF_VALUE(key));
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

bool late_arrivals_has(struct store_txn *t, const uint8_t hash[HASH_LEN])
{
    const struct late_key key = late_key(hash);
    struct bytes value;
    return store_get(t, STORE_RESERVATIONS, BYTES_OF_VALUE(key), &value) != ERR_NOT_FOUND;
}
