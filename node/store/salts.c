/* salts: rows of STORE_SALTS. */
#include "node/store/salts.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "node/store/store_erase.h"
#include "node/store/store_rows.h"
#include <inttypes.h>
#include <string.h>

#define KEY_LEN 8u

int salts_put_row(struct store_txn *t, uint64_t index, struct bytes row, struct err *err)
{
    return store_put(t, STORE_SALTS, STORE_NUMBER(index), row, true, err);
}

int salts_put(struct store_txn *t, uint64_t index, const uint8_t salt[SALT_LEN], struct err *err)
{
    return salts_put_row(t, index, BYTES(salt, SALT_LEN), err);
}

int salts_make_row(const uint8_t *salt, const struct msg_entry_details *details, struct buf *ret_row, struct err *err)
{
    static const uint8_t no_salt[SALT_LEN];
    const struct message m = {.type = MESSAGE_ENTRY_DETAILS, .entry_details = *details};
    buf_init(ret_row, SALT_LEN + message_max(m.type));
    buf_put(ret_row, BYTES(salt != NULL ? salt : no_salt, SALT_LEN));
    return message_pack(&m, ret_row, err);
}

int salts_put_details(struct store_txn *t, uint64_t index, const uint8_t *salt, const struct msg_entry_details *details,
                      struct err *err)
{
    CLEANUP(buf_done) struct buf row;
    TRY(salts_make_row(salt, details, &row, err));
    return salts_put_row(t, index, buf_view(&row), err);
}

/* Splits a row of STORE_SALTS. Either part may be empty. */
static void salts_split(struct bytes row, struct bytes *ret_salt, struct bytes *ret_details)
{
    *ret_salt = row;
    *ret_details = BYTES_NONE;
    if (row.len <= SALT_LEN)
        return;

    *ret_salt = bytes_is_zero(BYTES(row.p, SALT_LEN)) ? BYTES_NONE : BYTES(row.p, SALT_LEN);
    *ret_details = BYTES(row.p + SALT_LEN, row.len - SALT_LEN);
}

int salts_put_approvals(struct store_txn *t, uint64_t index, const struct approval *notes, size_t count,
                        struct err *err)
{
    CLEANUP(buf_done) struct buf all;
    buf_init(&all, count * APPROVAL_MAX);
    for (size_t i = 0; i < count; i++)
        approval_note(&notes[i], &all);
    if (!buf_ok(&all))
        return err_nomem(err);

    return store_put(t, STORE_APPROVED, STORE_NUMBER(index), buf_view(&all), true, err);
}

int salts_put_input(struct store_txn *t, uint64_t index, struct bytes input, struct err *err)
{
    return store_put(t, STORE_INPUTS, STORE_NUMBER(index), input, true, err);
}

struct row {
    uint64_t index; /* UINT64_MAX if there is none */
    struct bytes value;
};

/* Leaves the index unchanged if there is no further row. */
static int find_row(struct store_txn *t, enum store_table table, struct bytes from, struct row *r)
{
    struct cursor key;
    TRY(store_seek(t, table, from, &key.left, &r->value));
    (void)!cursor_u64be(&key, &r->index);
    return 0;
}

/* An approver's refusal has a signed text but no salt, so two tables are searched. */
int salts_next(struct store_txn *t, uint64_t from, struct msg_salt *ret_views)
{
    uint8_t key[KEY_LEN];
    struct row salt = {.index = UINT64_MAX}, approvals = salt, input = salt;
    u64be_put(from, key);
    TRY(find_row(t, STORE_SALTS, BYTES_OF(key), &salt));
    TRY(find_row(t, STORE_APPROVED, BYTES_OF(key), &approvals));
    TRY(find_row(t, STORE_INPUTS, BYTES_OF(key), &input));

    const uint64_t index = min_u64(salt.index, approvals.index);
    if (index == UINT64_MAX)
        return ERR_NOT_FOUND;

    *ret_views = (struct msg_salt){.index = index,
                                   .approvals = approvals.index == index ? approvals.value : BYTES_NONE,
                                   .input = input.index == index ? input.value : BYTES_NONE};
    if (salt.index == index)
        salts_split(salt.value, &ret_views->salt, &ret_views->details);
    return 0;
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
