/* store_rows: uses only the functions of store.h. */
#include "node/store/store_rows.h"

#include "common/base/abort_unless.h"

#include <string.h>

struct bytes store_join_key(const struct bytes parts[STORE_KEY_PARTS], uint8_t memory[STORE_JOINED_KEY_MAX])
{
    size_t len = 0;
    for (size_t i = 0; i < STORE_KEY_PARTS; i++) {
        ABORT_UNLESS(parts[i].len <= STORE_JOINED_KEY_MAX - len);
        if (parts[i].len > 0)
            memcpy(memory + len, parts[i].p, parts[i].len);
        len += parts[i].len;
    }
    return BYTES(memory, len);
}

struct row {
    struct bytes *key, *value;
};

static bool take_row(void *arg, struct bytes key, struct bytes value)
{
    const struct row *r = arg;
    *r->key = key;
    *r->value = value;
    return false;
}

int store_seek(struct store_txn *t, enum store_table table, struct bytes from, struct bytes *ret_key,
               struct bytes *ret_value)
{
    *ret_key = *ret_value = BYTES_NONE;
    return store_scan(t, table, from, take_row, &(struct row){ret_key, ret_value});
}

int store_drop(struct store_txn *t, enum store_table table, struct bytes key)
{
    const int rc = store_delete(t, table, key);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int store_get_numbers(struct store_txn *t, enum store_table table, struct bytes key, uint64_t *ret, size_t count)
{
    memset(ret, 0, count * sizeof(*ret));

    struct cursor c;
    const int rc = store_get(t, table, key, &c.left);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;

    for (size_t i = 0; i < count; i++)
        if (cursor_u64be(&c, &ret[i]) != 0)
            return ERR_STORAGE;
    return 0;
}

int store_put_numbers(struct store_txn *t, enum store_table table, struct bytes key, const uint64_t *numbers,
                      size_t count, struct err *err)
{
    uint8_t value[STORE_NUMBERS_MAX][8];
    ABORT_UNLESS(count <= STORE_NUMBERS_MAX);

    for (size_t i = 0; i < count; i++)
        u64be_put(numbers[i], value[i]);
    return store_put(t, table, key, BYTES(value, count * sizeof(value[0])), false, err);
}

int store_change_number(struct store_txn *t, enum store_table table, struct bytes key, uint64_t more, uint64_t less,
                        struct err *err)
{
    uint64_t number;
    TRY(store_get_numbers(t, table, key, &number, 1));

    number = number + more > less ? number + more - less : 0;
    return store_put_numbers(t, table, key, &number, 1, err);
}
