/* change_base: the blocks are outside the signed text, so a reader's own shelf verifies them.
 */
#include "orchestrator/admin/change/change_base.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "common/documents/parts.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/change/change_lines.h"

#define KEY "more-base"
#define FEW_POLICIES 8u

bool change_base_may_be_short(const struct status *status)
{
    return status->document_count > FEW_POLICIES + 3;
}

static bool carries(const struct change *c, const char *policy)
{
    return change_find(c, 0, DOCUMENT_POLICY, policy) != NULL;
}

bool change_needs_all_policies(const struct change *c)
{
    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].next->type != DOCUMENT_POLICY)
            return true;

    for (const struct change_phase *phase = c->phases; phase < c->phases + c->phase_count; phase++)
        for (size_t i = 0; i < phase->edit_count; i++)
            if (phase->edits[i].kind != CHANGE_HALT_POLICY || !carries(c, phase->edits[i].name))
                return true;
    return false;
}

static void write_note(void *out, struct document *d)
{
    change_lines_write_block(KEY, d->note, out);
}

static void write_part(const struct parts *p, const uint8_t hash[HASH_LEN], struct buf *out)
{
    CLEANUP(buf_done) struct buf text = {.max = DOCUMENT_MAX};
    if (!parts_write_text(p, hash, &text))
        return;

    out->failed |= !buf_ok(&text);
    change_lines_write_block(KEY, buf_view(&text), out);
}

/* change_rows_verify has loaded them. */
static void write_replaced_parts(const struct change_document *d, struct buf *out)
{
    const struct parts *p = d->before->parts;
    write_part(p, p->hash, out);
    for (unsigned i = 0; i < p->count; i++)
        if (!parts_have_in_common(p, d->next->parts, i))
            write_part(p, p->hashes[i], out);
}

void change_base_write(const struct change *c, const struct shelf *live, struct buf *out)
{
    /* A restore has its whole base, and the hosts that wait for its file do not read these blocks. */
    if (c->restore_since_ms != 0)
        return;

    for (const struct change_document *d = c->documents; d < c->documents + c->document_count; d++)
        if (d->rows != NULL && d->before->parts != NULL)
            write_replaced_parts(d, out);

    const struct status *status = &c->base_status->status;
    const bool has_one_root = !bytes_start_with(c->base_notes[1], "enfilade: root/");
    if (has_one_root && (change_base_may_be_short(status) || shelf_roots_count(live) > 1))
        shelf_roots_each_of_tail(live, write_note, out);

    for (const struct status_entry *e = status->documents; e < status->documents + status->document_count; e++) {
        struct document *policy = shelf_find_hash(live, DOCUMENT_POLICY, e->hash);
        if (policy != NULL && !carries(c, e->name))
            write_note(out, policy);
    }
}

struct bytes change_base_take(const struct change *c, struct bytes *text)
{
    struct parts *parts = shelf_inventory(c->base)->parts;
    const struct bytes all = *text;
    struct bytes note;
    for (struct cursor in = {all}; change_lines_block(&in, KEY, &note);) {
        *text = in.left;
        if (parts != NULL && parts_is_text(note))
            (void)!parts_add(parts, note, KEY, NULL);
    }
    return BYTES(all.p, all.len - text->len);
}

void change_base_offer(struct bytes blocks, struct shelf *s)
{
    struct bytes note;
    for (struct cursor in = {blocks}; change_lines_block(&in, KEY, &note);) {
        struct document_claim claim;
        enum shelf_outcome outcome;
        const struct document *held = NULL;
        if (document_peek(note, &claim, NULL) == 0 && (claim.type == DOCUMENT_ROOT || claim.type == DOCUMENT_POLICY))
            (void)!shelf_restore(s, note, "the change", &outcome, &held, &(struct err){.code = 0});
    }
}
