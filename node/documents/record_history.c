/* record_history: encodes one row for each secret. */
#include "node/documents/record_history.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "node/documents/envelope_store.h"
#include "node/store/store_rows.h"
#include <string.h>

#define KEY(owner, id) STORE_KEY(bytes_str("past/"), BYTES(owner, ED25519_PUBLIC_LEN), BYTES(id, ENVELOPE_ID_LEN))
#define ROW_MAX ((size_t)(RECORD_HISTORY_MAX + 1) * OWNER_RECORD_APPROVED_MAX)

static int decode(struct cursor *c, struct record_history *ret)
{
    uint8_t is_complete = 0;
    ret->stored_len = c->left.len;
    TRY(cursor_u8(c, &is_complete));
    TRY(cursor_u64be(c, &ret->hold.closed_below));
    TRY(cursor_u64be(c, &ret->hold.number));
    TRY(cursor_u64be(c, &ret->hold.root_issued_ms));
    ret->is_complete = is_complete != 0;

    while (c->left.len > 0 && ret->count < RECORD_HISTORY_MAX) {
        uint64_t len = 0;
        TRY(cursor_u64be(c, &len));
        TRY(cursor_take(c, (size_t)len, &ret->notes[ret->count++]));
    }
    return 0;
}

int record_history_read(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                        struct record_history *ret)
{
    struct cursor c;
    *ret = (struct record_history){.count = 0};

    int rc = store_get(t, STORE_FEED, KEY(owner, id), &c.left);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    return decode(&c, ret) == 0 ? 0 : ERR_STORAGE;
}

int record_history_write(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                         const uint8_t id[ENVELOPE_ID_LEN], const struct record_history *h, struct err *err)
{
    CLEANUP(buf_done) struct buf value;
    buf_init(&value, ROW_MAX);
    buf_u8(&value, h->is_complete);
    buf_u64be(&value, h->hold.closed_below);
    buf_u64be(&value, h->hold.number);
    buf_u64be(&value, h->hold.root_issued_ms);
    for (size_t i = 0; i < h->count; i++) {
        buf_u64be(&value, h->notes[i].len);
        buf_put(&value, h->notes[i]);
    }
    if (!buf_ok(&value))
        return ERR_NOMEM;

    TRY(store_put(t, STORE_FEED, KEY(owner, id), buf_view(&value), false, err));
    return envelope_store_count(t, owner, value.len, h->stored_len, err);
}

void record_history_push(struct record_history *h, struct bytes note)
{
    if (h->count == RECORD_HISTORY_MAX)
        h->is_complete = false;
    else
        h->count++;

    memmove(&h->notes[1], &h->notes[0], (h->count - 1) * sizeof(h->notes[0]));
    h->notes[0] = note;
}

struct bytes record_history_pop(struct record_history *h)
{
    const struct bytes note = h->notes[0];
    h->count--;
    memmove(&h->notes[0], &h->notes[1], h->count * sizeof(h->notes[0]));
    return note;
}
