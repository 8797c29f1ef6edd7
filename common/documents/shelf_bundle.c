/* shelf_bundle: copies the notes, and writes the parts from their rows. */
#include "common/documents/shelf_bundle.h"
#include "common/documents/parts.h"
#include "common/documents/shelf_roots.h"

void shelf_bundle_add(struct bytes text, struct buf *out)
{
    buf_u32be(out, (uint32_t)text.len);
    buf_put(out, text);
}

int shelf_bundle_next(struct cursor *c, struct bytes *ret_text)
{
    uint32_t len = 0;
    TRY(cursor_u32be(c, &len));
    return cursor_take(c, len, ret_text);
}

/* The number p->count means the index. */
static void add_part(const struct parts *p, unsigned number, struct buf *out)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, DOCUMENT_MAX);
    if (number == p->count)
        parts_write_index(p, &text);
    else if (p->at[number] != NULL)
        part_write(p->at[number], &text);

    if (buf_ok(&text) && text.len > 0) /* the reader notices a missing part */
        shelf_bundle_add(buf_view(&text), out);
}

static void add_document(const struct document *d, struct buf *out)
{
    if (d == NULL)
        return;

    shelf_bundle_add(d->note, out);
    if (d->parts != NULL && d->parts->count > 0)
        for (unsigned i = 0; i <= d->parts->count; i++)
            add_part(d->parts, i, out);
}

static void add_with_baseline(const struct shelf *s, enum document_type type, struct buf *out)
{
    const struct document *in_force = shelf_find(s, type, BYTES_NONE), *baseline = shelf_baseline(s, type);
    if (baseline != in_force)
        add_document(baseline, out);
    add_document(in_force, out);
}

void shelf_bundle_write(const struct shelf *s, bool with_inventory, struct buf *out)
{
    for (size_t i = 0; i < shelf_roots_count(s); i++)
        add_document(shelf_roots_at(s, i), out);
    add_document(shelf_roster(s), out);
    if (with_inventory)
        add_with_baseline(s, DOCUMENT_INVENTORY, out);
    add_with_baseline(s, DOCUMENT_STATUS, out);

    const struct document *status = shelf_status(s);
    for (size_t i = 0; status != NULL && i < status->status.document_count; i++)
        if (status->status.documents[i].type == DOCUMENT_POLICY)
            add_document(shelf_policy_of_entry(s, &status->status.documents[i]), out);
}
