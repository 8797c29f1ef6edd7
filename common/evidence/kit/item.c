/* item: builds the tree with libcbor's stream decoder, because libcbor's own trees allocate any length that the input
 * declares. */
#include "common/evidence/kit/item.h"

#include "common/base/cleanup.h"
#include <cbor.h>
#include <inttypes.h>
#include <stdio.h>

#define DEPTH_MAX 8
#define ENTRIES_MAX 64 /* of one array or map */
#define ITEMS_MAX 2048

#if CBOR_MAJOR_VERSION == 0 && CBOR_MINOR_VERSION < 9
#define LENGTH size_t
#else
#define LENGTH uint64_t
#endif

static const struct item none;

static void set(struct item *i, enum item_kind kind, uint64_t v, bool is_negative)
{
    if (v > INT64_MAX)
        return;
    i->kind = kind;
    i->number = is_negative ? -1 - (int64_t)v : (int64_t)v;
}

#define ON(name, type, kind, is_negative)                                                                              \
    static void on_##name(void *i, type v)                                                                             \
    {                                                                                                                  \
        set(i, kind, v, is_negative);                                                                                  \
    }
ON(uint8, uint8_t, ITEM_NUMBER, false)
ON(uint16, uint16_t, ITEM_NUMBER, false)
ON(uint32, uint32_t, ITEM_NUMBER, false)
ON(uint64, uint64_t, ITEM_NUMBER, false)
ON(negint8, uint8_t, ITEM_NUMBER, true)
ON(negint16, uint16_t, ITEM_NUMBER, true)
ON(negint32, uint32_t, ITEM_NUMBER, true)
ON(negint64, uint64_t, ITEM_NUMBER, true)
ON(array, LENGTH, ITEM_ARRAY, false)
ON(map, LENGTH, ITEM_MAP, false)
ON(tag, uint64_t, ITEM_TAG, false)
ON(bool, bool, ITEM_BOOL, false)

static void on_null(void *i)
{
    set(i, ITEM_NULL, 0, false);
}

static void on_bytes(void *i, cbor_data p, LENGTH len)
{
    *(struct item *)i = (struct item){.kind = ITEM_BYTES, .bytes = {p, (size_t)len}};
}

static void on_text(void *i, cbor_data p, LENGTH len)
{
    *(struct item *)i = (struct item){.kind = ITEM_TEXT, .bytes = {p, (size_t)len}};
}

struct parser {
    struct verification *q;
    struct cursor c;
    struct cbor_callbacks on;
    size_t count;
};

static struct parser parser_of(struct verification *q, struct bytes data)
{
    struct parser p = {q, {data}, cbor_empty_callbacks, 0};
    p.on.uint8 = on_uint8;
    p.on.uint16 = on_uint16;
    p.on.uint32 = on_uint32;
    p.on.uint64 = on_uint64;
    p.on.negint8 = on_negint8;
    p.on.negint16 = on_negint16;
    p.on.negint32 = on_negint32;
    p.on.negint64 = on_negint64;
    p.on.array_start = on_array;
    p.on.map_start = on_map;
    p.on.tag = on_tag;
    p.on.boolean = on_bool;
    p.on.null = on_null;
    p.on.byte_string = on_bytes;
    p.on.string = on_text;
    return p;
}

/* Reads one head, with the content of a string but without the children of an array, a map or a tag. */
static int take_head(struct parser *p, struct item *ret)
{
    struct bytes left = p->c.left, taken;
    *ret = none;
    if (left.len == 0)
        return ERR_FORMAT;

    if (left.p[0] >= 0xc6 && left.p[0] <= 0xd4) { /* libcbor refuses tags 6 to 20, COSE's too */
        on_tag(ret, left.p[0] - 0xc0u);
        return cursor_take(&p->c, 1, &taken);
    }

    struct cbor_decoder_result r = cbor_stream_decode(left.p, left.len, &p->on, ret);
    if (r.status != CBOR_DECODER_FINISHED || ret->kind == ITEM_NONE || ret->bytes.len >= r.read)
        return ERR_FORMAT;
    return cursor_take(&p->c, r.read, &taken);
}

static const struct item *find(const struct item *map, const struct item *key)
{
    if (map->kind != ITEM_MAP)
        return &none;

    for (size_t i = 0; i < map->count; i++) {
        const struct item *k = &map->at[2 * i];
        if (k->kind == key->kind && k->number == key->number && bytes_equal(k->bytes, key->bytes))
            return k + 1;
    }
    return &none;
}

static int take(struct parser *p, unsigned depth, struct item *ret);

static int allocate_children(struct parser *p, struct item *i, int64_t entries)
{
    if (entries > ENTRIES_MAX)
        return ERR_FORMAT;

    size_t count = (size_t)entries * (i->kind == ITEM_MAP ? 2 : 1);
    p->count += count;
    if (p->count > ITEMS_MAX)
        return ERR_FORMAT;

    i->at = verification_alloc(p->q, count * sizeof(*i));
    return i->at != NULL ? 0 : ERR_FORMAT;
}

static int take_entry(struct parser *p, unsigned depth, struct item *in)
{
    if (in->kind == ITEM_ARRAY)
        return take(p, depth, &in->at[in->count++]);

    struct item *key = &in->at[2 * in->count];
    TRY(take_head(p, key));

    /* With a duplicate key, the signer and this parser could disagree on the value of a claim. */
    if ((key->kind != ITEM_NUMBER && key->kind != ITEM_TEXT) || find(in, key) != &none)
        return ERR_FORMAT;

    in->count++;
    return take(p, depth, key + 1);
}

static int take(struct parser *p, unsigned depth, struct item *ret)
{
    TRY(take_head(p, ret));
    int64_t tag = ret->kind == ITEM_TAG ? ret->number : ITEM_UNTAGGED;
    if (tag != ITEM_UNTAGGED)
        TRY(take_head(p, ret));
    ret->tag = tag;

    if (ret->kind == ITEM_TAG || depth == DEPTH_MAX)
        return ERR_FORMAT;
    if (ret->kind != ITEM_ARRAY && ret->kind != ITEM_MAP)
        return 0;

    TRY(allocate_children(p, ret, ret->number));
    while (ret->count < (size_t)ret->number)
        TRY(take_entry(p, depth + 1, ret));
    return 0;
}

static int finish(const struct parser *p, int rc)
{
    if (rc != 0)
        return REFUSE(p->q, FORMAT, "CBOR: malformed, too large, or has a duplicate key");
    return REQUIRE(p->q, FORMAT, p->c.left.len == 0, "CBOR: %zu bytes after its end", p->c.left.len);
}

int item_parse(struct verification *q, struct bytes data, struct item *ret)
{
    struct parser p = parser_of(q, data);
    return finish(&p, take(&p, 0, ret));
}

int item_parse_open(struct verification *q, struct bytes data, struct item *ret)
{
    /* A map of indefinite length begins with 0xbf and ends with 0xff. */
    if (data.len < 2 || data.p[0] != 0xbf || data.p[data.len - 1] != 0xff)
        return item_parse(q, data, ret);

    struct parser p = parser_of(q, field_at(data, 1, data.len - 2));
    *ret = (struct item){.kind = ITEM_MAP, .tag = ITEM_UNTAGGED};
    int rc = allocate_children(&p, ret, ENTRIES_MAX);
    while (rc == 0 && p.c.left.len > 0 && ret->count < ENTRIES_MAX)
        rc = take_entry(&p, 1, ret);
    return finish(&p, rc);
}

const struct item *item_get(const struct item *map, int64_t key)
{
    return find(map, &(struct item){.kind = ITEM_NUMBER, .number = key});
}

const struct item *item_named(const struct item *map, const char *key)
{
    return find(map, &(struct item){.kind = ITEM_TEXT, .bytes = bytes_str(key)});
}

struct bytes item_bytes(const struct item *i)
{
    return i->kind == ITEM_BYTES ? i->bytes : BYTES_NONE;
}

struct bytes item_text(const struct item *i)
{
    return i->kind == ITEM_TEXT ? i->bytes : BYTES_NONE;
}

/* A string key is quoted, so that the key "10" cannot be mistaken for claim 10. */
static void describe_pair(struct verification *q, json_t *to, const struct item *key)
{
    CLEANUP(buf_done) struct buf name;
    buf_init(&name, 4 * key->bytes.len + 32);
    if (key->kind == ITEM_NUMBER) {
        buf_printf(&name, "%" PRId64, key->number);
    } else {
        buf_str(&name, "'");
        buf_printable(&name, key->bytes);
        buf_str(&name, "'");
    }

    item_describe(q, to, buf_cstr(&name), key + 1);
}

void item_describe_pairs(struct verification *q, json_t *to, const struct item *map)
{
    for (size_t i = 0; i < map->count; i++)
        describe_pair(q, to, &map->at[2 * i]);
}

void item_describe(struct verification *q, json_t *to, const char *key, const struct item *i)
{
    if (i->kind == ITEM_NUMBER) {
        field_set(q, to, key, json_integer(i->number));
    } else if (i->kind == ITEM_BYTES) {
        field_hex(q, to, key, i->bytes);
    } else if (i->kind == ITEM_TEXT) {
        field_text(q, to, key, i->bytes);
    } else if (i->kind == ITEM_ARRAY) {
        json_t *array = field_set(q, to, key, json_array());
        for (size_t n = 0; n < i->count; n++)
            item_describe(q, array, NULL, &i->at[n]);
    } else if (i->kind == ITEM_MAP) {
        item_describe_pairs(q, field_set(q, to, key, json_object()), i);
    } else {
        field_set(q, to, key, i->kind == ITEM_BOOL ? json_boolean(i->number) : json_null());
    }
}
