/* field: converts values to Jansson objects. */
#include "common/evidence/kit/field.h"

#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

json_t *field_set(struct verification *q, json_t *to, const char *key, json_t *value)
{
    int rc;
    if (key != NULL)
        rc = json_object_set_new(to, key, value);
    else
        rc = json_array_append_new(to, value);

    q->is_out_of_memory |= rc != 0;
    return rc == 0 ? value : NULL;
}

void field_hex(struct verification *q, json_t *to, const char *key, struct bytes data)
{
    char *hex = verification_alloc(q, 2 * data.len + 1);
    if (hex == NULL)
        return;
    hex_encode(data, hex);
    field_set(q, to, key, json_stringn_nocheck(hex, 2 * data.len));
}

void field_text(struct verification *q, json_t *to, const char *key, struct bytes text)
{
    CLEANUP(buf_done) struct buf b;
    buf_init(&b, 4 * text.len + 8);
    buf_printable(&b, text);
    field_set(q, to, key, json_string(buf_cstr(&b)));
}

void field_printf(struct verification *q, json_t *to, const char *key, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    field_set(q, to, key, json_vsprintf(format, ap));
    va_end(ap);
}

void field_unknown(struct verification *q, const char *format, ...)
{
    json_t *all = claims_member(q->claims.fields, "unknown", json_array);

    va_list ap;
    va_start(ap, format);
    field_set(q, all, NULL, json_vsprintf(format, ap));
    va_end(ap);
}

void field_number(struct verification *q, json_t *to, const char *key, uint64_t v)
{
    if (v <= INT64_MAX)
        field_set(q, to, key, json_integer((json_int_t)v));
    else
        field_printf(q, to, key, "%" PRIu64, v);
}

void field_indexed(struct verification *q, json_t *to, unsigned index, struct bytes data)
{
    field_hex(q, to, number_text(index).text, data);
}

void field_age(struct verification *q, uint64_t made_ms)
{
    uint64_t age_ms = q->now_ms > made_ms ? q->now_ms - made_ms : made_ms - q->now_ms;
    field_number(q, q->claims.fields, "age_s", age_ms / 1000);
}

void field_table(struct verification *q, json_t *to, struct bytes record, const struct field *table)
{
    for (const struct field *f = table; f->name != NULL; f++) {
        if (f->as == AS_HEX)
            field_hex(q, to, f->name, field_at(record, f->at, f->len));
        else if (f->as == AS_NUMBER)
            field_number(q, to, f->name, field_le(record, f->at, f->len));
        else if (f->as == AS_MASK)
            field_printf(q, to, f->name, "0x%" PRIx64, field_le(record, f->at, f->len));
        else
            field_number(q, to, f->name, field_le(record, f->at + f->len / 8, 1) >> f->len % 8 & 1);
    }
}

struct bytes field_at(struct bytes record, size_t at, size_t len)
{
    assert(at <= record.len && len <= record.len - at);
    return BYTES(record.p + at, len);
}

uint64_t field_le(struct bytes record, size_t at, size_t len)
{
    struct bytes b = field_at(record, at, len);
    uint64_t v = 0;
    while (len > 0)
        v = v << 8 | b.p[--len];
    return v;
}

int field_take_le(struct cursor *c, size_t len, uint64_t *ret)
{
    struct bytes b;
    TRY(cursor_take(c, len, &b));
    *ret = field_le(b, 0, len);
    return 0;
}

int field_take_sized(struct cursor *c, size_t len, struct bytes *ret)
{
    uint64_t size;
    TRY(field_take_le(c, len, &size));
    return cursor_take(c, (size_t)size, ret);
}
