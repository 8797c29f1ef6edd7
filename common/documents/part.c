/* part: converts between the lines of a part and its packed rows. */
#include "common/documents/part.h"
#include "common/base/cleanup.h"
#include "common/base/decimal.h"
#include "common/base/split.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define VALUE_MAX 64u  /* bytes */
#define DIGITS_MAX 18u /* of a number: below INT64_MAX */
#define ABSENT "-"

struct column {
    const char *name;
    enum { NAME, HEX, NUMBER } form;
    size_t least, most; /* bytes of a HEX */
};

static const struct layout {
    const char *word;
    unsigned columns, required, identifying, sharding; /* columns: `identifying` is a count, `sharding` an index */
    struct column at[PART_COLUMNS_MAX];
} layouts[] = {
    [PART_DEVICES] = {.word = "devices",
                      .columns = DEVICE_COLUMNS,
                      .required = 2,
                      .identifying = 1,
                      .sharding = DEVICE_KEY,
                      .at = {{"key", HEX, HASH_LEN, HASH_LEN},
                             {"id", NAME, 0, 0},
                             {"ak", HEX, HASH_LEN, HASH_LEN},
                             {"ek", HEX, HASH_LEN, HASH_LEN},
                             {"chip", HEX, 1, VALUE_MAX}}},
    [PART_REVOKED] = {.word = "revoked",
                      .columns = REVOKED_COLUMNS,
                      .required = 2,
                      .identifying = 3,
                      .sharding = REVOKED_ID,
                      .at = {{"kind", NAME, 0, 0},
                             {"id", NAME, 0, 0},
                             {"owner", HEX, ED25519_PUBLIC_LEN, ED25519_PUBLIC_LEN},
                             {"generation", NUMBER, 0, 0}}},
};

/* ---- rows */

static const uint8_t *skip(const struct part_row *row, unsigned columns)
{
    const uint8_t *p = (const uint8_t *)row;
    for (unsigned i = 0; i < columns; i++)
        p += 1 + *p;
    return p;
}

struct bytes part_row_value(const struct part_row *row, unsigned column)
{
    const uint8_t *p = skip(row, column);
    return BYTES(p + 1, *p);
}

struct bytes part_row_bytes(enum part_list list, const struct part_row *row)
{
    return BYTES(row, (size_t)(skip(row, layouts[list].columns) - (const uint8_t *)row));
}

const struct part_row *part_row_next(enum part_list list, struct bytes *left)
{
    if (left->len == 0)
        return NULL;

    const struct part_row *row = (const struct part_row *)left->p;
    size_t len = part_row_bytes(list, row).len;
    *left = BYTES(left->p + len, left->len - len);
    return row;
}

void part_row_pack(enum part_list list, const struct bytes values[PART_COLUMNS_MAX], struct buf *out)
{
    for (unsigned i = 0; i < layouts[list].columns; i++) {
        assert(values[i].len <= VALUE_MAX);
        buf_u8(out, (uint8_t)values[i].len);
        buf_put(out, values[i]);
    }
}

int part_row_compare(enum part_list list, const struct part_row *a, const struct part_row *b)
{
    int order = 0;
    for (unsigned i = 0; order == 0 && i < layouts[list].identifying; i++)
        order = bytes_compare(part_row_value(a, i), part_row_value(b, i));
    return order;
}

uint16_t part_shard_key(enum part_list list, struct bytes key_or_id)
{
    uint8_t hash[HASH_LEN];
    const uint8_t *p = key_or_id.p; /* a device's key is a hash already */
    if (list != PART_DEVICES) {
        sha256(key_or_id, hash);
        p = hash;
    }
    return (uint16_t)(p[0] << 8 | p[1]);
}

uint16_t part_row_shard_key(enum part_list list, const struct part_row *row)
{
    return part_shard_key(list, part_row_value(row, layouts[list].sharding));
}

unsigned part_number(uint16_t shard_key, unsigned of)
{
    return (unsigned)shard_key * of >> 16;
}

/* ---- reading */

static bool read_number(struct bytes word, uint64_t *ret)
{
    return word.len <= DIGITS_MAX && decimal_parse(word, ret) == 0;
}

static int read_heading(struct cursor *c, struct part *ret)
{
    struct bytes first, line;
    TRY(cursor_take(c, strlen(PART_FIRST_LINE), &first));
    TRY(cursor_line(c, &line));

    /* The second line is like "devices: 12/256". */
    struct bytes word = bytes_take_until(&line, ':');
    struct bytes gap = bytes_take_until(&line, ' ');
    struct bytes before = bytes_take_until(&line, '/');
    ret->list = bytes_is(word, layouts[PART_DEVICES].word) ? PART_DEVICES : PART_REVOKED;
    if (!bytes_is(first, PART_FIRST_LINE) || !bytes_is(word, layouts[ret->list].word) || gap.len > 0)
        return ERR_FORMAT;

    uint64_t number, of;
    if (!read_number(before, &number) || !read_number(line, &of) || of > PARTS_MAX || number >= of)
        return ERR_FORMAT;
    ret->number = (unsigned)number;
    ret->of = (unsigned)of;
    return 0;
}

int part_peek(struct bytes text, enum part_list *ret_list, unsigned *ret_number, unsigned *ret_of)
{
    struct cursor c = {text};
    struct part p;
    TRY(read_heading(&c, &p));

    *ret_list = p.list;
    *ret_number = p.number;
    *ret_of = p.of;
    return 0;
}

/* Writes a length byte and the value to ret. */
static bool read_value(const struct column *c, struct bytes word, uint8_t *ret)
{
    size_t len = c->form == HEX ? word.len / 2 : word.len;
    *ret = (uint8_t)len;

    if (c->form == HEX)
        return len >= c->least && len <= c->most && hex_decode(word, ret + 1, len) == 0 &&
               !bytes_is_zero(BYTES(ret + 1, len));

    if (c->form == NAME && !name_ok(word))
        return false;
    uint64_t number;
    if (c->form == NUMBER && (!read_number(word, &number) || number == 0))
        return false;

    assert(word.p != NULL); /* neither a name nor a number is empty */
    memcpy(ret + 1, word.p, len);
    return true;
}

static bool is_revocation(const struct part_row *row)
{
    uint8_t id[ENVELOPE_ID_LEN];
    bool has_owner = part_row_value(row, REVOKED_OWNER).len > 0;
    if (has_owner != (part_row_value(row, REVOKED_GENERATION).len > 0))
        return false;
    return bytes_is(part_row_value(row, REVOKED_WHAT), has_owner ? "envelope" : "device") &&
           (!has_owner || hex_decode(part_row_value(row, REVOKED_ID), id, sizeof(id)) == 0);
}

/* Returns NULL, or the name of the malformed column. */
static const char *read_row(enum part_list list, struct bytes line, uint8_t *ret)
{
    const struct layout *l = &layouts[list];
    uint8_t *at = ret;
    if (line.len == 0 || line.p[line.len - 1] == ' ')
        return "end of the line";

    for (unsigned i = 0; i < l->columns; at += 1 + *at, i++) {
        bool has_ended = line.len == 0;
        struct bytes word = bytes_take_until(&line, ' ');
        *at = 0;
        bool is_absent = has_ended || (line.len > 0 && bytes_is(word, ABSENT));
        if (i >= l->required && is_absent)
            continue;
        if (!read_value(&l->at[i], word, at))
            return l->at[i].name;
    }

    if (line.len > 0)
        return "end of the line";
    return list == PART_REVOKED && !is_revocation((const struct part_row *)ret) ? "kind" : NULL;
}

static int read_rows(struct cursor *c, struct part *p, struct buf *rows, const char *source, struct err *err)
{
    uint8_t packed[PART_COLUMNS_MAX * (1 + VALUE_MAX)];
    const struct part_row *row = (const struct part_row *)packed;
    struct bytes line;
    for (size_t i = 0; i < p->count && cursor_line(c, &line) == 0; i++) {
        const char *bad_column = read_row(p->list, line, packed);
        if (bad_column != NULL)
            return err_set(err, ERR_FORMAT, "%s: line %zu: the %s is malformed", source, i + 3, bad_column);

        /* A lookup searches only one part, by bisection, so a misplaced row would not be found. */
        if (part_number(part_row_shard_key(p->list, row), p->of) != p->number)
            return err_set(err, ERR_FORMAT, "%s: line %zu: belongs in another part", source, i + 3);
        if (i > 0 && part_row_compare(p->list, (const struct part_row *)(rows->p + p->starts[i - 1]), row) >= 0)
            return err_set(err, ERR_FORMAT, "%s: line %zu: repeated, or out of order", source, i + 3);

        p->starts[i] = (uint32_t)rows->len;
        buf_put(rows, part_row_bytes(p->list, row));
        if (!buf_ok(rows))
            return err_set(err, ERR_NOMEM, "%s: out of memory", source);
    }

    if (c->left.len != 0)
        return err_set(err, ERR_FORMAT, "%s: the text must end with a newline", source);
    return 0;
}

static size_t count_lines(struct cursor c)
{
    struct bytes line;
    size_t count = 0;
    while (cursor_line(&c, &line) == 0)
        count++;
    return count;
}

/* Allocates one block of the exact size, because a node holds these rows for every device. */
static int copy_part(const struct part *read, struct bytes rows, struct part **ret)
{
    size_t starts_len = read->count * sizeof(*read->starts);
    struct part *p = malloc(sizeof(*p) + starts_len + rows.len);
    if (p == NULL)
        return ERR_NOMEM;

    *p = *read;
    p->starts = memcpy(p + 1, read->starts, starts_len);
    p->rows = (uint8_t *)(p + 1) + starts_len;
    if (rows.len > 0)
        memcpy(p->rows, rows.p, rows.len);
    *ret = p;
    return 0;
}

int part_parse(struct bytes text, const char *source, struct part **ret, struct err *err)
{
    uint32_t starts[PART_ROWS_MAX];
    struct part p = {.refs = 1, .starts = starts};
    struct cursor c = {text};
    if (read_heading(&c, &p) != 0)
        return err_set(err, ERR_FORMAT, "%s: does not begin with the header of a part", source);

    p.count = count_lines(c);
    if (text.len > DOCUMENT_MAX || p.count > PART_ROWS_MAX)
        return err_set(err, ERR_TOO_LONG, "%s: a part of more than %u rows or %u bytes", source, PART_ROWS_MAX,
                       DOCUMENT_MAX);

    CLEANUP(buf_done) struct buf rows;
    buf_init(&rows, 2 * (size_t)DOCUMENT_MAX);
    TRY(read_rows(&c, &p, &rows, source, err));
    if (copy_part(&p, buf_view(&rows), ret) != 0)
        return err_set(err, ERR_NOMEM, "%s: out of memory", source);
    return 0;
}

struct part *part_ref(struct part *p)
{
    p->refs++;
    return p;
}

void part_unref(struct part *p)
{
    if (p == NULL)
        return;

    p->refs--;
    if (p->refs == 0)
        free(p);
}

/* ---- finding */

const struct part_row *part_row(const struct part *p, size_t i)
{
    return (const struct part_row *)(p->rows + p->starts[i]);
}

const struct part_row *part_find(const struct part *p, const struct bytes values[PART_COLUMNS_MAX])
{
    for (size_t from = 0, to = p->count; from < to;) {
        size_t middle = from + (to - from) / 2;
        int order = 0;
        for (unsigned i = 0; order == 0 && i < layouts[p->list].identifying; i++)
            order = bytes_compare(values[i], part_row_value(part_row(p, middle), i));

        if (order == 0)
            return part_row(p, middle);
        if (order < 0)
            to = middle;
        else
            from = middle + 1;
    }
    return NULL;
}

/* ---- writing */

void part_write_head(enum part_list list, unsigned number, unsigned of, struct buf *out)
{
    buf_printf(out, PART_FIRST_LINE "%s: %u/%u\n", layouts[list].word, number, of);
}

void part_write_row(enum part_list list, const struct part_row *row, struct buf *out)
{
    const struct layout *l = &layouts[list];
    char hex[2 * VALUE_MAX + 1];
    unsigned count = l->columns;
    while (count > l->required && part_row_value(row, count - 1).len == 0)
        count--;

    for (unsigned i = 0; i < count; i++) {
        struct bytes value = part_row_value(row, i);
        if (l->at[i].form == HEX) {
            hex_encode(value, hex);
            value = BYTES(hex, 2 * value.len);
        }
        buf_put(out, value.len > 0 ? value : bytes_str(ABSENT));
        buf_u8(out, i + 1 < count ? ' ' : '\n');
    }
}

void part_write(const struct part *p, struct buf *out)
{
    part_write_head(p->list, p->number, p->of, out);
    for (size_t i = 0; i < p->count; i++)
        part_write_row(p->list, part_row(p, i), out);
}
