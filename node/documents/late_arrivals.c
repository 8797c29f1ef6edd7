/* late_arrivals: keeps one empty row for each hash. */
#include "node/documents/late_arrivals.h"
#include "common/base/macros.h"
#include "node/store/store_rows.h"
#include <string.h>

#define PREFIX "l"

int late_arrivals_add(struct store_txn *t, const uint8_t hash[HASH_LEN], struct err *err)
{
    return store_put(t, STORE_RESERVATIONS, HASH_KEY(PREFIX, hash), bytes_str(""), false, err);
}

int late_arrivals_forget(struct store_txn *t, const uint8_t hash[HASH_LEN])
{
    return store_drop(t, STORE_RESERVATIONS, HASH_KEY(PREFIX, hash));
}

bool late_arrivals_has(struct store_txn *t, const uint8_t hash[HASH_LEN])
{
    struct bytes value;
    return store_get(t, STORE_RESERVATIONS, HASH_KEY(PREFIX, hash), &value) != ERR_NOT_FOUND;
}
