/* export_data: reads the table in portions, and ends each transaction before it writes, because the reader of the
 * output may be slow. */
#include "node/operator/export_data.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/prefix.h"
#include "common/documents/data_export.h"
#include "node/collateral/collateral_store.h"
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

static int export_set_aside(struct store *store, struct portion *p, struct err *err)
{
    for (struct set_aside_cursor c = set_aside_begin(NULL, NULL);;) {
        struct store_txn *t = NULL;
        struct bytes note;
        TRY(store_begin(store, false, &t, err));
        const int rc = set_aside_next(t, &c);
        if (rc == 0 && c.row.type == DOCUMENT_ENVELOPE && set_aside_note(t, c.row.hash, &note) == 0)
            put_row(&p->out, DATA_EXPORT_SET_ASIDE, note);
        store_abort(t);

        if (rc != 0) /* the store of an earlier release may lack the table */
            return store_damage(store, err);
        TRY(write_portion(p, 0, err));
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
