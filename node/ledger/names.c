/* names: encodes the rows of STORE_NAMES, and counts the bytes of each author. */
#include "node/ledger/names.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/ledger/entry.h"
#include "node/store/salts.h"
#include "node/store/store_erase.h"
#include "node/store/store_fence.h"
#include "node/store/store_rows.h"

#define POSITION_KEY 0xfeu
#define BYTES_KEY 0xffu
#define ERASURE_KEY bytes_str("names-erased")
#define SETTLED_FLAG 0x80u /* the other flags are the row's parts */
#define FENCE_BYTES 65536u /* of one author's rows between two calls of store_fence */
#define FIELDS_OF(row)                                                                                                 \
    {                                                                                                                  \
        &(row).salt, &(row).approvals, &(row).input, &(row).details, &(row).holders, &(row).ending                     \
    }

struct key {
    uint8_t p[HELD_KEY_MAX];
    size_t len;
};
#define VIEW(key) BYTES((key).p, (key).len)

static struct key author_key(size_t first_byte, struct bytes author)
{
    struct key k = {{(uint8_t)first_byte}, 1 + author.len};
    if (author.len > 0)
        memcpy(k.p + 1, author.p, author.len);
    return k;
}

static struct key row_key(struct bytes author, uint64_t index)
{
    struct key k = author_key(author.len, author);
    u64be_put(index, k.p + k.len);
    k.len += sizeof(index);
    return k;
}

/* ---- numbers */

/* Leaves the numbers unchanged if the key is missing. */
static void read_numbers(struct store_txn *t, enum store_table table, struct bytes key, uint64_t *const *io,
                         size_t count)
{
    struct cursor c = {BYTES_NONE};
    (void)!store_get(t, table, key, &c.left);
    for (size_t i = 0; i < count; i++)
        (void)!cursor_u64be(&c, io[i]);
}

void names_read_position(const struct held_log *log, struct names_position *ret)
{
    const struct key key = author_key(POSITION_KEY, log->author);
    *ret = (struct names_position){.gap = UINT64_MAX};
    read_numbers(log->txn, STORE_NAMES, VIEW(key), (uint64_t *[]){&ret->from, &ret->next, &ret->gap, &ret->missing}, 4);
}

int names_write_position(const struct held_log *log, const struct names_position *p, struct err *err)
{
    const struct key key = author_key(POSITION_KEY, log->author);
    return store_put_numbers(log->txn, STORE_NAMES, VIEW(key), (uint64_t[]){p->from, p->next, p->gap, p->missing}, 4,
                             err);
}

void names_read_erasure(struct store_txn *t, struct names_erasure *ret)
{
    *ret = (struct names_erasure){0, 0};
    read_numbers(t, STORE_META, ERASURE_KEY, (uint64_t *[]){&ret->own_index, &ret->time_ms}, 2);
}

/* An author without rows has no count. */
static int count_bytes(const struct held_log *log, uint64_t added, uint64_t removed, struct err *err)
{
    const struct key key = author_key(BYTES_KEY, log->author), prefix = author_key(log->author.len, log->author);
    uint64_t before = 0;
    read_numbers(log->txn, STORE_NAMES, VIEW(key), (uint64_t *[]){&before}, 1);

    const uint64_t after = before + added - min_u64(removed, before + added);
    if (after == 0)
        return before > 0 ? store_delete(log->txn, STORE_NAMES, VIEW(key)) : 0;
    if (after / FENCE_BYTES > before / FENCE_BYTES)
        TRY(store_fence(log->txn, STORE_NAMES, VIEW(prefix), err));
    return store_put_numbers(log->txn, STORE_NAMES, VIEW(key), &after, 1, err);
}

/* ---- rows */

struct first {
    uint64_t index; /* UINT64_MAX if the author has no further row */
    struct bytes value;
};

static int find_first(const struct held_log *log, uint64_t from, struct first *ret)
{
    const struct key start = row_key(log->author, from);
    struct bytes key;
    ret->index = UINT64_MAX;
    TRY(store_seek(log->txn, STORE_NAMES, VIEW(start), &key, &ret->value));

    const size_t prefix_len = start.len - sizeof(ret->index);
    if (key.len == start.len && memcmp(key.p, start.p, prefix_len) == 0)
        (void)!cursor_u64be(&(struct cursor){BYTES(key.p + prefix_len, sizeof(ret->index))}, &ret->index);
    return 0;
}

static int decode(struct bytes value, struct names_row *ret)
{
    struct bytes *const fields[] = FIELDS_OF(ret->row.views);
    struct cursor c = {value};
    uint8_t flags = 0;
    TRY(cursor_u8(&c, &flags));
    for (size_t i = 0; i < COUNT_OF(fields); i++) {
        uint32_t len = 0;
        if (fields[i] == &ret->row.views.ending && c.left.len == 0)
            break;
        TRY(cursor_u32be(&c, &len));
        TRY(cursor_take(&c, len, fields[i]));
    }

    ret->row.parts = flags & ~SETTLED_FLAG;
    ret->is_settled = (flags & SETTLED_FLAG) != 0;
    return 0;
}

int names_next(const struct held_log *log, uint64_t from, struct names_row *ret)
{
    struct first copy;
    TRY(find_first(log, from, &copy));

    *ret = (struct names_row){.is_settled = true};
    const int rc = log->author.len == 0 ? salts_next(log->txn, from, &ret->row.views) : ERR_NOT_FOUND;
    const bool has_own = rc == 0 && ret->row.views.index <= copy.index;
    if (rc == ERR_STORAGE || copy.index == UINT64_MAX || (has_own && ret->row.views.index < copy.index))
        return rc;

    /* A damaged row counts as an empty one, so it is fetched again. */
    struct names_row stored = {.is_settled = false};
    if (decode(copy.value, &stored) != 0)
        stored = (struct names_row){.is_settled = false};
    stored.row.views.index = copy.index;

    if (has_own)
        ret->row.views.ending = stored.row.views.ending;
    else
        *ret = stored;
    return 0;
}

int names_get(const struct held_log *log, uint64_t index, struct names_row *ret)
{
    struct names_row found;
    TRY(names_next(log, index, &found));
    if (found.row.views.index != index)
        return ERR_NOT_FOUND;

    *ret = found;
    return 0;
}

int names_put(const struct held_log *log, const struct names_row *r, struct err *err)
{
    const struct bytes *const fields[] = FIELDS_OF(r->row.views);
    CLEANUP(buf_done) struct buf value;
    buf_init(&value, NAMES_BYTES_MAX);
    buf_u8(&value, (uint8_t)(r->row.parts | (r->is_settled ? SETTLED_FLAG : 0)));
    for (size_t i = 0; i < COUNT_OF(fields); i++) {
        buf_u32be(&value, (uint32_t)fields[i]->len);
        buf_put(&value, *fields[i]);
    }
    if (!buf_ok(&value))
        return err_nomem(err);

    const struct key key = row_key(log->author, r->row.views.index);
    struct bytes replaced = BYTES_NONE;
    (void)!store_get(log->txn, STORE_NAMES, VIEW(key), &replaced);
    TRY(store_put(log->txn, STORE_NAMES, VIEW(key), buf_view(&value), false, err));
    return count_bytes(log, value.len, replaced.len, err);
}

int names_put_ending(struct store_txn *t, uint64_t index, struct bytes ending, struct err *err)
{
    const struct names_row r = {.row = {.views = {.index = index, .ending = ending}, .parts = ROW_ENDING},
                                .is_settled = true};
    return names_put(&(struct held_log){t, OWN_LOG}, &r, err);
}

/* ---- deleting */

static int delete_rows(const struct held_log *log, uint64_t below, size_t *ret_count, struct err *err)
{
    uint64_t bytes = 0;
    for (*ret_count = 0; *ret_count < ERASE_BATCH; ++*ret_count) {
        struct first f;
        TRY(find_first(log, 0, &f));
        if (f.index >= below)
            break;

        const struct key key = row_key(log->author, f.index);
        bytes += f.value.len;
        TRY(store_delete(log->txn, STORE_NAMES, VIEW(key)));
    }
    return count_bytes(log, 0, bytes, err);
}

static int delete_batch(struct store *s, struct bytes author, uint64_t below, size_t *ret_count, struct err *err)
{
    struct held_log log = {.author = author};
    TRY(store_begin(s, true, &log.txn, err));
    const int rc = delete_rows(&log, below, ret_count, err);
    if (rc == 0 && *ret_count > 0)
        return store_commit(log.txn, err);

    store_abort(log.txn);
    return rc == 0 ? 0 : err_set(err, rc, "cannot delete the copies of names");
}

int names_erase(struct store *s, struct bytes author, uint64_t below, struct err *err)
{
    for (size_t count = ERASE_BATCH; count == ERASE_BATCH;)
        TRY(delete_batch(s, author, below, &count, err));
    return 0;
}

struct author_search {
    char author[AUTHOR_MAX + 1];
    uint64_t bytes; /* 0 if none was found */
};

static bool take_largest(void *arg, struct bytes key, struct bytes value)
{
    struct author_search *a = arg;
    uint64_t bytes = 0;
    if (cursor_u64be(&(struct cursor){value}, &bytes) == 0 && bytes > a->bytes) {
        a->bytes = bytes;
        WORDS_COPY_BYTES(a->author, BYTES(key.p + 1, key.len - 1));
    }
    return !mutant("NAMES_LARGEST");
}

/* The gap is stored first, so that the deleted rows count as missing even after a restart. */
static int open_gap(const struct held_log *log, struct err *err)
{
    struct names_position p;
    names_read_position(log, &p);
    p.gap = p.from;
    return names_write_position(log, &p, err);
}

int names_evict(struct store *s, char ret_author[AUTHOR_MAX + 1], struct err *err)
{
    const struct key first = author_key(BYTES_KEY, BYTES_NONE);
    struct author_search largest = {.bytes = 0};
    struct store_txn *t = NULL;
    TRY(store_begin(s, true, &t, err));
    (void)!store_scan(t, STORE_NAMES, VIEW(first), take_largest, &largest);

    const int rc = largest.bytes > 0 ? open_gap(&(struct held_log){t, bytes_str(largest.author)}, err) : ERR_NOT_FOUND;
    TRY(store_finish(t, rc, true, err));

    size_t count = 0;
    TRY(delete_batch(s, bytes_str(largest.author), UINT64_MAX, &count, err));
    memcpy(ret_author, largest.author, sizeof(largest.author));
    return count > 0 ? 0 : ERR_NOT_FOUND;
}

/* ---- the operator's erasure */

static bool is_dated_from(const struct held_log *log, uint64_t index, uint64_t time_ms)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    struct bytes entry;
    return held_entry(log, index, &entry) == 0 && entry_parse(entry, &m, NULL) == 0 && m->entry.time_ms >= time_ms;
}

/* Finds the author whose name follows `io_author`, or "", and the end of its last row from before this time. */
static int find_erased(struct store_txn *t, uint64_t time_ms, char io_author[AUTHOR_MAX + 1], uint64_t *ret_end)
{
    struct key after = author_key(BYTES_KEY, bytes_str(io_author));
    after.len++; /* with a zero appended, it is the next possible key */
    io_author[0] = '\0';
    struct bytes key, value;
    TRY(store_seek(t, STORE_NAMES, VIEW(after), &key, &value));
    if (key.len > 0)
        words_copy_bytes(io_author, AUTHOR_MAX + 1, BYTES(key.p + 1, key.len - 1));

    const struct held_log log = {t, bytes_str(io_author)};
    for (struct first f = {.index = UINT64_MAX}; io_author[0] != '\0';) {
        TRY(find_first(&log, f.index + 1, &f));
        if (f.index == UINT64_MAX)
            break;
        if (!is_dated_from(&log, f.index, time_ms))
            *ret_end = f.index + 1;
    }
    return 0;
}

static uint64_t count_rows(const struct held_log *log, uint64_t below)
{
    uint64_t count = 0;
    struct names_row r;
    for (uint64_t from = 0; names_next(log, from, &r) == 0 && r.row.views.index < below; from = r.row.views.index + 1)
        count++;
    return count;
}

int names_count_erasure(struct store_txn *t, struct names_erasure e, bool erases_all, uint64_t *ret_count,
                        struct err *err)
{
    char author[AUTHOR_MAX + 1] = "";
    uint64_t count = 0;
    do {
        uint64_t end = 0;
        const int rc = find_erased(t, erases_all ? UINT64_MAX : e.time_ms, author, &end);
        if (rc != 0)
            return err_set(err, rc, "cannot read the copies of names");
        count += count_rows(&(struct held_log){t, bytes_str(author)}, author[0] != '\0' ? end : e.own_index);
    } while (author[0] != '\0');

    *ret_count = count;
    return 0;
}

/* The position moves first, so that an interruption cannot lead to fetching what was erased. */
static int move_position(const struct held_log *log, uint64_t from, struct err *err)
{
    struct names_position p;
    names_read_position(log, &p);
    p.from = max_u64(p.from, from);
    return names_write_position(log, &p, err);
}

static int erase_next_author(struct store *s, const struct names_erasure *e, uint64_t time_ms,
                             char io_author[AUTHOR_MAX + 1], struct err *err)
{
    struct store_txn *t = NULL;
    uint64_t end = 0;
    TRY(store_begin(s, true, &t, err));

    struct names_erasure earlier;
    names_read_erasure(t, &earlier);
    const uint64_t furthest[] = {max_u64(e->own_index, earlier.own_index), max_u64(e->time_ms, earlier.time_ms)};
    int rc = store_put_numbers(t, STORE_META, ERASURE_KEY, furthest, COUNT_OF(furthest), err);
    if (rc == 0)
        rc = find_erased(t, time_ms, io_author, &end);

    const struct held_log log = {t, bytes_str(io_author)};
    if (log.author.len == 0)
        end = e->own_index;
    if (rc == 0)
        rc = move_position(&log, end, err);
    if (rc != 0) {
        store_abort(t);
        return err_set(err, rc, "cannot read the copies of names");
    }

    TRY(store_commit(t, err));
    return names_erase(s, log.author, end, err);
}

/* The own log comes last. */
int names_apply_erasure(struct store *s, struct names_erasure e, bool erases_all, struct err *err)
{
    char author[AUTHOR_MAX + 1] = "";
    do
        TRY(erase_next_author(s, &e, erases_all ? UINT64_MAX : e.time_ms, author, err));
    while (author[0] != '\0');
    return 0;
}
