/* salts: rows of STORE_SALTS. */
#include "node/store/salts.h"
#include "node/store/store_erase.h"
#include <inttypes.h>
#include <string.h>

#define KEY_LEN 8u

int salts_put(struct store_txn *t, uint64_t index, const uint8_t salt[SALT_LEN], struct err *err)
{
    uint8_t key[KEY_LEN];
    u64be_put(index, key);
    return store_put(t, STORE_SALTS, BYTES_OF(key), BYTES(salt, SALT_LEN), true, err);
}

int salts_put_approvals(struct store_txn *t, uint64_t index, const struct approval *notes, size_t count,
                        struct err *err)
{
    uint8_t key[KEY_LEN];
    struct buf all;
    u64be_put(index, key);
    buf_init(&all, count * APPROVAL_MAX);
    for (size_t i = 0; i < count; i++)
        approval_note(&notes[i], &all);
    int rc = buf_ok(&all) ? store_put(t, STORE_APPROVED, BYTES_OF(key), buf_view(&all), true, err)
                          : err_set(err, ERR_NOMEM, "out of memory");
    buf_done(&all);
    return rc;
}

int salts_put_input(struct store_txn *t, uint64_t index, struct bytes input, struct err *err)
{
    uint8_t key[KEY_LEN];
    u64be_put(index, key);
    return store_put(t, STORE_INPUTS, BYTES_OF(key), input, true, err);
}

int salts_get_input(struct store_txn *t, uint64_t index, struct bytes *ret_input)
{
    uint8_t key[KEY_LEN];
    u64be_put(index, key);
    return store_get(t, STORE_INPUTS, BYTES_OF(key), ret_input);
}

int salts_erase(struct store *s, uint64_t from, uint64_t to, uint64_t *ret_count, struct err *err)
{
    uint8_t first[KEY_LEN], end[KEY_LEN];
    u64be_put(from, first);
    u64be_put(to, end);
    TRY(store_erase(s, STORE_INPUTS, BYTES_OF(first), BYTES_OF(end), ret_count, err));
    TRY(store_erase(s, STORE_APPROVED, BYTES_OF(first), BYTES_OF(end), ret_count, err));
    return store_erase(s, STORE_SALTS, BYTES_OF(first), BYTES_OF(end), ret_count, err);
}
