/* parts_build: sorts rows, splits them into parts, and checks each part by parsing it. */
#include "common/documents/parts_build.h"
#include "common/base/cleanup.h"
#include <stdlib.h>
#include <string.h>

struct sharded_row {
    const struct part_row *row;
    enum part_list list;
    unsigned number;
    uint16_t shard_key;
};

struct builder {
    enum part_list list;
    struct sharded_row *at;
    size_t count;
    unsigned of;
    struct buf *texts;        /* [of] */
    bool is_edit;             /* `of` is given */
    const struct parts *base; /* of an edit that keeps the number of parts; or NULL */
    bool is_touched[PARTS_MAX];
};

static bool is_kept(const struct builder *c, unsigned number)
{
    return c->base != NULL && !c->is_touched[number];
}

/* Returns the number of rows. ret may be NULL. */
static size_t list_rows(enum part_list list, struct bytes rows, struct sharded_row *ret)
{
    size_t count = 0;
    for (const struct part_row *row; (row = part_row_next(list, &rows)) != NULL; count++)
        if (ret != NULL)
            ret[count] = (struct sharded_row){.row = row, .list = list, .shard_key = part_row_shard_key(list, row)};
    return count;
}

static int compare(const void *a_, const void *b_)
{
    const struct sharded_row *a = a_, *b = b_;
    if (a->number != b->number)
        return a->number < b->number ? -1 : 1;
    int order = part_row_compare(a->list, a->row, b->row);
    if (order != 0)
        return order;
    return (a->row > b->row) - (a->row < b->row); /* equal rows keep the order in which they were given */
}

static void drop_duplicates(struct builder *c)
{
    size_t kept = 0;
    qsort(c->at, c->count, sizeof(*c->at), compare);
    for (size_t i = 0; i < c->count; i++)
        if (i + 1 == c->count || part_row_compare(c->list, c->at[i].row, c->at[i + 1].row) != 0)
            c->at[kept++] = c->at[i];
    c->count = kept;
}

static bool has_overfull_part(const struct builder *c)
{
    uint32_t counts[PARTS_MAX] = {0};
    for (size_t i = 0; i < c->count; i++)
        if (++counts[part_number(c->at[i].shard_key, c->of)] > PART_ROWS_MAX)
            return true;
    return false;
}

/* The number of parts is a power of two, so all parts change only when the list has doubled, or when ids that were
 * chosen to collide have filled one of them. */
static void choose_part_count(struct builder *c)
{
    c->of = 1;
    while (c->of < PARTS_MAX && (c->count > (size_t)c->of * PART_ROWS_MEAN || has_overfull_part(c)))
        c->of *= 2;
}

static void assign_parts(struct builder *c)
{
    for (size_t i = 0; i < c->count; i++)
        c->at[i].number = part_number(c->at[i].shard_key, c->of);
    if (c->list != PART_DEVICES) /* devices are already sorted by shard key */
        qsort(c->at, c->count, sizeof(*c->at), compare);
}

static bool write_texts(struct builder *c, struct buf *index)
{
    uint8_t hash[HASH_LEN];
    size_t next = 0;
    buf_str(index, PARTS_FIRST_LINE);
    for (unsigned i = 0; i < c->of; i++) {
        buf_init(&c->texts[i], PARTS_PACKED_MAX);
        part_write_head(c->list, i, c->of, &c->texts[i]);
        for (; next < c->count && c->at[next].number == i; next++)
            part_write_row(c->list, c->at[next].row, &c->texts[i]);
        if (!buf_ok(&c->texts[i]))
            return false;

        sha256(buf_view(&c->texts[i]), hash);
        buf_hex(index, BYTES(is_kept(c, i) ? c->base->hashes[i] : hash, HASH_LEN));
        buf_str(index, "\n");
    }
    return buf_ok(index);
}

/* *ret may be set after an error too. Each text is freed as soon as it is parsed, because a list can be very long. */
static int write_and_parse(struct builder *c, struct parts **ret, struct err *err)
{
    CLEANUP(buf_done) struct buf index;
    buf_init(&index, DOCUMENT_MAX);
    if (!write_texts(c, &index))
        return err_nomem(err);

    uint8_t hash[HASH_LEN];
    sha256(buf_view(&index), hash);
    if (parts_new(c->list, hash, ret) != 0)
        return err_nomem(err);

    TRY(parts_add(*ret, buf_view(&index), "the new index", err));
    for (unsigned i = 0; i < c->of; i++) {
        if (!is_kept(c, i))
            TRY(parts_add(*ret, buf_view(&c->texts[i]), "a new part", err));
        buf_done(&c->texts[i]);
    }
    return 0;
}

static int build(struct builder *c, struct bytes rows, struct parts **ret, struct err *err)
{
    c->at = calloc(c->count + 1, sizeof(*c->at));
    c->texts = calloc(PARTS_MAX, sizeof(*c->texts));
    if (c->at == NULL || c->texts == NULL)
        return err_nomem(err);

    const size_t given_count = list_rows(c->list, rows, c->at);
    drop_duplicates(c);
    if (c->is_edit && c->count != given_count)
        return err_set(err, ERR_FORMAT, "a new row has the key of another workload");

    if (!c->is_edit)
        choose_part_count(c);
    assign_parts(c);
    if (c->count > PARTS_ROWS_MAX)
        return err_set(err, ERR_FULL, "more than %u %s` removes obsolete entries", PARTS_ROWS_MAX,
                       c->list == PART_DEVICES ? "devices: `enfilade device compact"
                                               : "revocations and withdrawals: `enfilade document status --compact");

    struct parts *p = NULL;
    int rc = write_and_parse(c, &p, err);
    if (rc == 0)
        *ret = p;
    else
        parts_unref(p);
    return rc;
}

static void builder_done(struct builder *c)
{
    for (unsigned i = 0; c->texts != NULL && i < c->of; i++)
        buf_done(&c->texts[i]);
    free(c->at);
    free(c->texts);
}

int parts_build(enum part_list list, struct bytes rows, struct parts **ret, struct err *err)
{
    struct builder c = {.list = list, .count = list_rows(list, rows, NULL)};
    *ret = NULL;
    if (c.count == 0)
        return 0;

    int rc = build(&c, rows, ret, err);
    builder_done(&c);
    return rc;
}

/* ---- editing an inventory */

static void touch(struct builder *c, const struct part *rows)
{
    for (size_t i = 0; i < rows->count; i++)
        c->is_touched[part_number(part_row_shard_key(PART_DEVICES, part_row(rows, i)), c->of)] = true;
}

/* Returns the number of rows that were left out because `removed`, which may be NULL, has exactly the same. */
static size_t copy_rows(const struct part *from, const struct part *removed, struct buf *out)
{
    size_t removed_count = 0;
    for (size_t i = 0; i < from->count; i++) {
        const struct bytes row = part_row_bytes(PART_DEVICES, part_row(from, i));
        const struct bytes key[PART_COLUMNS_MAX] = {part_row_value(part_row(from, i), DEVICE_KEY)};
        const struct part_row *match = removed != NULL ? part_find(removed, key) : NULL;
        if (match != NULL && bytes_equal(part_row_bytes(PART_DEVICES, match), row))
            removed_count++;
        else
            buf_put(out, row);
    }
    return removed_count;
}

int parts_edit(struct parts *base, const struct part *removed, const struct part *added, unsigned of,
               struct parts **ret, struct err *err)
{
    if (base != NULL)
        TRY(parts_load_index(base, err));
    const unsigned base_count = base != NULL ? base->count : 0;

    struct builder c = {.list = PART_DEVICES, .of = of, .is_edit = true};
    c.base = base_count == of ? base : NULL;
    touch(&c, removed);
    touch(&c, added);

    CLEANUP(buf_done) struct buf rows;
    buf_init(&rows, PARTS_PACKED_MAX);
    size_t removed_count = 0;
    for (unsigned i = 0; i < base_count; i++) {
        if (is_kept(&c, i))
            continue;
        TRY(parts_load(base, i, err));
        removed_count += copy_rows(base->at[i], removed, &rows);
    }
    if (removed_count != removed->count)
        return err_set(err, ERR_FORMAT, "an old row is not in the inventory");

    (void)copy_rows(added, NULL, &rows);
    if (!buf_ok(&rows))
        return err_nomem(err);
    c.count = list_rows(PART_DEVICES, buf_view(&rows), NULL);
    const int rc = build(&c, buf_view(&rows), ret, err);
    builder_done(&c);
    return rc;
}
