/* export_data: reads the table in portions, and ends each transaction before it writes, because the reader of the
 * output may be slow. */
#include "node/operator/export_data.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/prefix.h"
#include "common/documents/data_export.h"
#include "node/collateral/collateral_store.h"
#include "node/documents/record_history.h"
#include "node/documents/set_aside.h"
#include "node/documents/stored_notes.h"
#include "node/sync/sync_state.h"
#include <limits.h>
#include <string.h>
#include <unistd.h>

#define PORTION_LEN ((size_t)1 << 20)
#define PORTION_ROWS 4096u
#define KEY_MAX 511u

struct portion {
    struct buf out;
    size_t row_count;
    uint8_t next_key[KEY_MAX];
    size_t next_key_len; /* 0: the table has ended */
};

static void put_row(struct buf *out, enum data_export_kind kind, struct bytes value)
{
    const uint8_t byte = (uint8_t)kind;
    buf_put(out, BYTES(&byte, 1));
    buf_u64be(out, value.len);
    buf_put(out, value);
}

/* The other rows are indexes, which a node builds again. */
static bool is_text(struct bytes value)
{
    return bytes_start_with(value, "enfilade: ");
}

static bool on_row(void *arg, struct bytes key, struct bytes value)
{
    struct portion *p = arg;
    const bool is_full = p->out.len >= PORTION_LEN || p->row_count == PORTION_ROWS;
    p->row_count++;
    if (is_full && key.len <= KEY_MAX) {
        memcpy(p->next_key, key.p, key.len);
        p->next_key_len = key.len;
        return false;
    }

    const struct bytes pieces = collateral_store_pieces(key, value);
    if (pieces.len > 0)
        put_row(&p->out, DATA_EXPORT_COLLATERAL, pieces);
    else if (stored_notes_is_damaged(key, value))
        put_row(&p->out, DATA_EXPORT_DAMAGED, BYTES_NONE);
    else if (is_text(value))
        put_row(&p->out, DATA_EXPORT_TEXT, value);
    return true;
}

static int write_portion(struct portion *p, int rc, struct err *err)
{
    if (rc != 0)
        return err_set(err, rc, "the stored documents cannot be read: %s", err_advice_text(rc));
    if (!buf_ok(&p->out))
        return err_nomem(err);

    if (io_write_all(STDOUT_FILENO, buf_view(&p->out)) != 0)
        return err_set(err, ERR_IO, "the data cannot be written to standard output");
    p->out.len = 0;
    return 0;
}

static int export_portion(struct store *store, struct portion *p, struct err *err)
{
    uint8_t from[KEY_MAX];
    const size_t from_len = p->next_key_len;
    struct store_txn *t = NULL;
    memcpy(from, p->next_key, from_len);
    p->next_key_len = p->row_count = 0;

    TRY(store_begin(store, false, &t, err));
    int rc = store_scan(t, STORE_DOCUMENTS, BYTES(from, from_len), on_row, p);
    store_abort(t);
    return write_portion(p, rc, err);
}

/* Every hold comes from a record that was set aside. */
static int put_hold(struct store_txn *t, const struct feed_row *record, struct buf *out)
{
    struct record_history h;
    TRY(record_history_read(t, record->owner, record->id, &h));
    if (h.hold.closed_below == 0)
        return 0;

    struct data_export_hold hold = {
        .closed_below = h.hold.closed_below, .number = h.hold.number, .root_issued_ms = h.hold.root_issued_ms};
    memcpy(hold.owner, record->owner, sizeof(hold.owner));
    memcpy(hold.id, record->id, sizeof(hold.id));

    CLEANUP(buf_done) struct buf text = {.max = DATA_EXPORT_ROW_MAX};
    data_export_hold_write(&hold, &text);
    put_row(out, DATA_EXPORT_HOLD, buf_view(&text));
    return buf_ok(&text) ? 0 : ERR_NOMEM;
}

/* A damaged note is left out, so that the backup gets another node's copy. */
static int put_set_aside(struct store_txn *t, const struct feed_row *row, struct buf *out)
{
    struct bytes note;
    uint8_t hash[HASH_LEN];
    if (set_aside_note(t, row->hash, &note) == 0 && note_hash(note, hash, NULL) == 0 && hash_equal(hash, row->hash))
        put_row(out, DATA_EXPORT_SET_ASIDE, note);
    return row->type == DOCUMENT_RECORD ? put_hold(t, row, out) : 0;
}

static int export_set_aside(struct store *store, struct portion *p, struct err *err)
{
    for (struct set_aside_cursor c = set_aside_begin(NULL, NULL);;) {
        struct store_txn *t = NULL;
        TRY(store_begin(store, false, &t, err));
        const bool has_row = set_aside_next(t, &c) == 0;
        const int rc = has_row ? put_set_aside(t, &c.row, &p->out) : 0;
        store_abort(t);

        if (!has_row) /* the store of an earlier release may lack the table */
            return store_damage(store, err);
        TRY(write_portion(p, rc, err));
    }
}

int export_data(const struct node_config *config, struct err *err)
{
    char path[PATH_MAX];
    struct node node = {.config = config};
    struct portion portion = {.row_count = 0};

    TRY(file_join(config->state, "store", path, sizeof(path), err));
    TRY(store_open(path, (size_t)config->store_gib << 30, true, &node.store, err));

    buf_init(&portion.out, PORTION_LEN + DATA_EXPORT_ROW_MAX);
    if (sync_state_origin(&node) != SYNC_STORE_INTACT)
        put_row(&portion.out, DATA_EXPORT_CATCHING_UP, BYTES_NONE);
    int rc = export_portion(node.store, &portion, err);
    while (rc == 0 && portion.next_key_len > 0)
        rc = export_portion(node.store, &portion, err);
    if (rc == 0)
        rc = export_set_aside(node.store, &portion, err);

    buf_done(&portion.out);
    store_close(node.store);
    return rc;
}
