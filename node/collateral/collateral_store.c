/* collateral_store: converts between items and their records. */
#include "node/collateral/collateral_store.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "node/store/store_rows.h"
#include <stdio.h>
#include <string.h>

#define PREFIX "collateral/"
#define PREFIX_LEN (sizeof(PREFIX) - 1)

static void checksum(struct bytes key, struct bytes rest, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("collateral-record");
    th_add(t, key);
    th_add(t, rest);
    th_finish(t, ret);
}

static int write_item(struct store_txn *t, const struct collateral_item *item, struct err *err)
{
    static const uint8_t blank[HASH_LEN];
    CLEANUP(buf_done) struct buf b;
    buf_init(&b, 2 * COLLATERAL_ITEM_MAX);
    buf_put(&b, BYTES_OF(blank)); /* room for the checksum */
    buf_u64be(&b, item->label.serial);
    buf_u64be(&b, item->label.issued_ms);
    buf_u64be(&b, item->label.expires_ms);
    if (!buf_ok(&b))
        return err_nomem(err);

    struct msg_piece piece = item->piece;
    const struct message m = {.type = MESSAGE_PIECES, .pieces = {{&piece, 1}}};
    if (item->size > 0)
        TRY(message_pack(&m, &b, err));

    const struct bytes key = STORE_KEY(bytes_str(PREFIX), bytes_str(item->label.name));
    checksum(key, BYTES(b.p + HASH_LEN, b.len - HASH_LEN), b.p);
    return store_put(t, STORE_DOCUMENTS, key, buf_view(&b), false, err);
}

/* Only old build statements are ever removed. */
static int delete_removed(struct store_txn *t, const struct collateral_set *before, const struct collateral_set *next)
{
    for (size_t i = 0; i < collateral_set_count(before); i++) {
        const struct bytes name = bytes_str(collateral_set_at(before, i)->label.name);
        if (collateral_set_find(next, name) == NULL)
            TRY(store_drop(t, STORE_DOCUMENTS, STORE_KEY(bytes_str(PREFIX), name)));
    }
    return 0;
}

/* Both sets are sorted, so one pass over them finds the changes. */
static int write_changes(struct store_txn *t, const struct collateral_set *before, const struct collateral_set *next,
                         struct err *err)
{
    for (size_t i = 0, old = 0; i < collateral_set_count(next); i++) {
        const struct collateral_item *item = collateral_set_at(next, i);
        if (old < collateral_set_count(before) && collateral_set_at(before, old) == item) {
            old++;
            continue;
        }

        TRY(write_item(t, item, err));
        old = collateral_set_after(before, bytes_str(item->label.name));
    }
    return delete_removed(t, before, next);
}

int collateral_store_write(struct store *store, const struct collateral_set *before, const struct collateral_set *next,
                           struct err *err)
{
    struct store_txn *t = NULL;
    TRY(store_begin(store, true, &t, err));
    int rc = write_changes(t, before, next, err);

    return store_finish(t, rc, true, err);
}

static int read_item(struct bytes key, struct bytes record, struct collateral_item **ret)
{
    static const struct msg_piece nothing;
    struct collateral_label label = {.serial = 0};
    struct cursor c = {record};
    struct bytes stored;
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    uint8_t sum[HASH_LEN];

    TRY(cursor_take(&c, HASH_LEN, &stored));
    checksum(key, c.left, sum);
    if (!bytes_equal(stored, BYTES_OF(sum)) || key.len - PREFIX_LEN > NAME_MAX_LEN)
        return ERR_INTEGRITY;

    memcpy(label.name, key.p + PREFIX_LEN, key.len - PREFIX_LEN);
    TRY(cursor_u64be(&c, &label.serial));
    TRY(cursor_u64be(&c, &label.issued_ms));
    TRY(cursor_u64be(&c, &label.expires_ms));

    TRY(message_unpack(MESSAGE_PIECES, c.left, &m, NULL));
    return collateral_item_new(&label, m->pieces.pieces.count > 0 ? m->pieces.pieces.at : &nothing, ret, NULL);
}

struct loading {
    struct collateral_set *stock;
    size_t damaged;
    bool is_out_of_memory;
};

static bool on_record(void *arg, struct bytes key, struct bytes record)
{
    struct loading *l = arg;
    struct collateral_item *item = NULL;
    bool is_new = false;
    if (!bytes_start_with(key, PREFIX))
        return false;

    int rc = read_item(key, record, &item);
    if (rc == 0)
        rc = collateral_set_put(l->stock, item, 0, &is_new, NULL);
    collateral_item_unref(item);

    l->damaged += rc != 0;
    l->is_out_of_memory = rc == ERR_NOMEM;
    return !l->is_out_of_memory;
}

int collateral_store_load(struct store *store, struct collateral_set **ret, size_t *ret_damaged, struct err *err)
{
    struct loading l = {.stock = NULL};
    struct store_txn *t = NULL;

    TRY(store_begin(store, false, &t, err));
    int rc = collateral_set_copy(NULL, &l.stock);
    if (rc == 0)
        rc = store_scan(t, STORE_DOCUMENTS, bytes_str(PREFIX), on_record, &l);
    store_abort(t);

    if (l.is_out_of_memory)
        rc = ERR_NOMEM;
    if (rc != 0) {
        collateral_set_unref(l.stock);
        return err_set(err, rc, "cannot read the stored collateral: %s", err_advice_text(rc));
    }

    *ret = l.stock;
    *ret_damaged = l.damaged;
    return 0;
}

struct bytes collateral_store_pieces(struct bytes key, struct bytes value)
{
    const size_t head_len = HASH_LEN + 3 * sizeof(uint64_t);
    uint8_t sum[HASH_LEN];
    if (key.len <= PREFIX_LEN || memcmp(key.p, PREFIX, PREFIX_LEN) != 0 || value.len <= head_len)
        return BYTES_NONE;

    checksum(key, BYTES(value.p + HASH_LEN, value.len - HASH_LEN), sum);
    return hash_equal(sum, value.p) ? BYTES(value.p + head_len, value.len - head_len) : BYTES_NONE;
}
