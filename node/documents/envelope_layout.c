/* envelope_layout: encodes and decodes a layout. */
#include "node/documents/envelope_layout.h"
#include <string.h>

#define UNVERIFIED (UINT64_C(1) << 63)

static void write_name(const char *name, struct buf *out)
{
    buf_u8(out, (uint8_t)strlen(name));
    buf_str(out, name);
}

static void write_stage(const struct envelope_stage *s, struct buf *out)
{
    write_name(s->name, out);
    buf_u8(out, (uint8_t)s->need);
    buf_u8(out, (uint8_t)s->count);
    for (const struct envelope_member *m = s->members; m < s->members + s->count; m++) {
        write_name(m->node, out);
        buf_u64be(out, m->profile | (m->is_unverified ? UNVERIFIED : 0));
        buf_put(out, BYTES_OF(m->seal));
    }
}

void envelope_layout_write(const struct envelope *e, struct buf *out)
{
    buf_u8(out, (uint8_t)e->sharing_count);
    for (const struct envelope_sharing *s = e->sharings; s < e->sharings + e->sharing_count; s++) {
        buf_u8(out, (uint8_t)s->stage_count);
        for (size_t i = 0; i < s->stage_count; i++)
            write_stage(&s->stages[i], out);
    }
}

static int take_count(struct cursor *c, size_t max, size_t *ret)
{
    uint8_t count = 0;
    TRY(cursor_u8(c, &count));
    *ret = count;
    return count > 0 && count <= max ? 0 : ERR_FORMAT;
}

static int take_name(struct cursor *c, name_text ret)
{
    struct bytes text;
    size_t len = 0;
    TRY(take_count(c, sizeof(name_text) - 1, &len));
    TRY(cursor_take(c, len, &text));
    memcpy(ret, text.p, len);
    ret[len] = '\0';
    return 0;
}

static int take_stage(struct cursor *c, struct envelope_stage *s)
{
    size_t need = 0;
    TRY(take_name(c, s->name));
    TRY(take_count(c, SLOT_MAX, &need));
    TRY(take_count(c, SLOT_MAX, &s->count));
    s->need = (unsigned)need;

    for (struct envelope_member *m = s->members; m < s->members + s->count; m++) {
        struct bytes seal;
        TRY(take_name(c, m->node));
        TRY(cursor_u64be(c, &m->profile));
        m->is_unverified = (m->profile & UNVERIFIED) != 0;
        m->profile &= ~UNVERIFIED;
        TRY(cursor_take(c, EC_POINT_LEN, &seal));
        memcpy(m->seal, seal.p, EC_POINT_LEN);
    }
    return 0;
}

int envelope_layout_read(struct bytes text, struct envelope_layout *ret)
{
    struct cursor c = {text};
    struct envelope *e = &ret->document.envelope;
    ret->document.type = DOCUMENT_ENVELOPE;
    *e = (struct envelope){.sharings = ret->sharings, .stages = ret->stages};

    TRY(take_count(&c, TEMPLATES_MAX, &e->sharing_count));
    for (struct envelope_sharing *s = e->sharings; s < e->sharings + e->sharing_count; s++) {
        s->stages = &e->stages[e->stage_count];
        TRY(take_count(&c, STAGES_ALL_MAX - e->stage_count, &s->stage_count));
        for (size_t i = 0; i < s->stage_count; i++) {
            s->stages[i].members = ret->members[e->stage_count++];
            TRY(take_stage(&c, &s->stages[i]));
        }
    }

    return c.left.len == 0 ? 0 : ERR_FORMAT;
}
