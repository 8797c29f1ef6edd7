/* change_rows: writes, reads and verifies the rows. */
#include "orchestrator/admin/change/change_rows.h"
#include "common/base/cleanup.h"
#include "common/documents/parts_build.h"
#include "common/documents/shelf_parts.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_lines.h"
#include <stdlib.h>

struct side {
    struct part *rows;
    struct document *excerpt; /* the inventory, with only these rows in its parts */
};

struct change_rows {
    unsigned part_count;
    struct side old, new;
};

/* ---- writing */

struct writing {
    struct parts *other;
    struct buf *text;
    size_t count;
    struct err *err;
};

static int write_if_own(void *arg, const struct part_row *row)
{
    struct writing *w = arg;
    const struct bytes key[PART_COLUMNS_MAX] = {part_row_value(row, DEVICE_KEY)};
    const struct part_row *other = NULL;
    TRY(parts_find(w->other, part_row_shard_key(PART_DEVICES, row), key, &other, w->err));
    if (other != NULL && bytes_equal(part_row_bytes(PART_DEVICES, other), part_row_bytes(PART_DEVICES, row)))
        return 0;

    part_write_row(PART_DEVICES, row, w->text);
    if (w->count == PART_ROWS_MAX || !buf_ok(w->text))
        return err_set(w->err, ERR_FULL, "one change has room for %zu of these workloads; plan the others afterwards",
                       w->count);
    w->count++;
    return 0;
}

static int write_side(const char *key, struct parts *own, struct parts *other, struct buf *out, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {.max = DOCUMENT_MAX};
    part_write_head(PART_DEVICES, 0, 1, &text);
    TRY(parts_each(own, other, write_if_own, &(struct writing){.other = other, .text = &text, .err = err}, err));

    change_lines_write_block(key, buf_view(&text), out);
    return 0;
}

int change_rows_write(struct parts *base, struct parts *next, struct buf *out, struct err *err)
{
    buf_printf(out, "inventory-parts: %u\n", next->count);
    TRY(write_side("old-rows", base, next, out, err));
    return write_side("new-rows", next, base, out, err);
}

/* ---- reading */

static int read_side(const char *key, const struct document *inventory, struct cursor *in, struct side *s,
                     struct err *err)
{
    struct bytes text = BYTES_NONE;
    (void)change_lines_block(in, key, &text); /* an empty text is refused next */
    TRY(part_parse(text, key, &s->rows, err));
    if (s->rows->list != PART_DEVICES)
        return err_set(err, ERR_FORMAT, "%s: these are not workloads", key);

    TRY(document_parse(inventory->text, key, &s->excerpt, err));
    parts_unref(s->excerpt->parts);
    s->excerpt->parts = NULL;
    return parts_edit(NULL, &(struct part){.count = 0}, s->rows, 1, &s->excerpt->parts, err);
}

int change_rows_read(const struct change *c, struct change_document *d, struct cursor *in, struct err *err)
{
    uint64_t count = 0;
    if (!change_lines_number(in, "inventory-parts", &count))
        return 0;

    const bool follows_base = d->before == shelf_inventory(c->base) && c->restore_since_ms == 0;
    if (!follows_base || d->next->parts == NULL || count == 0 || count > PARTS_MAX)
        return err_set(err, ERR_FORMAT, "inventory-parts does not fit its inventory");

    d->rows = alloc_zeroed(1, sizeof(*d->rows));

    d->rows->part_count = (unsigned)count;
    TRY(read_side("old-rows", d->before, in, &d->rows->old, err));
    return read_side("new-rows", d->next, in, &d->rows->new, err);
}

void change_rows_free(struct change_rows *r)
{
    if (r == NULL)
        return;

    part_unref(r->old.rows);
    part_unref(r->new.rows);
    document_unref(r->old.excerpt);
    document_unref(r->new.excerpt);
    free(r);
}

struct change_document change_rows_compared(const struct change_document *d)
{
    if (d->rows == NULL)
        return *d;
    return (struct change_document){.next = d->rows->new.excerpt, .before = d->rows->old.excerpt};
}

/* ---- verifying */

static int verify(const struct change_document *d, const struct shelf *live, struct err *err)
{
    const struct change_rows *r = d->rows;
    CLEANUP_POINTER(parts_unref) struct parts *built = NULL;
    shelf_share_parts(live, d->before->parts);
    const int rc = parts_edit(d->before->parts, r->old.rows, r->new.rows, r->part_count, &built, err);
    if (rc == ERR_DOCUMENTS)
        return err_wrap(err, rc, "this change needs the current inventory, which a connected configuration fetches");
    TRY(rc);

    if (!hash_equal(built->hash, d->next->parts->hash))
        return err_set(err, ERR_FORMAT, "the change's inventory has other workloads than it lists; do not sign it");
    parts_share(d->next->parts, built);
    return 0;
}

int change_rows_verify(const struct change *c, const struct shelf *live, struct err *err)
{
    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].rows != NULL)
            TRY(verify(&c->documents[i], live, err));
    return 0;
}
