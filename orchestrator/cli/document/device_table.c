/* device_table: lines into cells, cells into devices. No value can hold a separator, so quotes are
 * only stripped. */
#include "orchestrator/cli/document/device_table.h"
#include "common/base/plain.h"
#include "common/documents/parts_make.h"
#include <ctype.h>
#include <string.h>
#include <strings.h>

#define CELLS_MAX 32u
#define CELL_MAX 160u /* characters; more than any value has */

enum column { ID, KEY, AK, EK, CHIP, COLUMN_COUNT };
static const char *const names[COLUMN_COUNT] = {"id", "key", "ak", "ek", "chip"};

struct cells {
    char at[CELLS_MAX][CELL_MAX + 1];
    size_t count; /* up to the last that is not empty */
};

struct table {
    bool needs_keys, has_heading;
    size_t cell_of[COLUMN_COUNT], width, count; /* cell_of: CELLS_MAX where there is no such column */
    struct buf *rows;
};

/* ---- cells */

static struct bytes strip(struct bytes cell)
{
    while (cell.len > 0 && strchr(" \t\"", cell.p[0]) != NULL)
        cell = BYTES(cell.p + 1, cell.len - 1);
    while (cell.len > 0 && strchr(" \t\"", cell.p[cell.len - 1]) != NULL)
        cell.len--;
    return cell;
}

static uint8_t separator_of(struct bytes line)
{
    for (const char *s = ",;\t"; *s != '\0'; s++)
        if (line.len > 0 && memchr(line.p, *s, line.len) != NULL)
            return (uint8_t)*s;
    return ' ';
}

static int split(struct bytes line, struct cells *ret, struct err *err)
{
    const uint8_t *comment = line.len > 0 ? memchr(line.p, '#', line.len) : NULL;
    line.len = comment != NULL ? (size_t)(comment - line.p) : line.len;
    const uint8_t separator = separator_of(line);
    size_t next = 0;
    ret->count = 0;
    for (size_t from = 0, to = 0; from < line.len; from = ++to) {
        while (to < line.len && line.p[to] != separator)
            to++;
        struct bytes cell = strip(BYTES(line.p + from, to - from));
        if (cell.len == 0 && (separator == ' ' || next == CELLS_MAX))
            continue;
        if (next == CELLS_MAX || cell.len > CELL_MAX)
            return err_set(err, ERR_CONFIG, "more than %u columns, or a value of more than %u characters", CELLS_MAX,
                           CELL_MAX);
        cell.len = bytes_is(cell, "-") ? 0 : cell.len;
        memcpy(ret->at[next], cell.p, cell.len);
        ret->at[next++][cell.len] = '\0';
        ret->count = cell.len > 0 ? next : ret->count;
    }
    return 0;
}

/* ---- rows */

static size_t column_named(const char *name)
{
    size_t column = 0;
    while (column < COLUMN_COUNT && strcasecmp(name, names[column]) != 0)
        column++;
    return column;
}

static bool is_heading(const struct cells *c)
{
    size_t known = 0;
    for (size_t i = 0; i < c->count; i++)
        known += column_named(c->at[i]) < COLUMN_COUNT;
    return known >= 2 || (c->count == 1 && column_named(c->at[0]) == ID);
}

/* A column that is not understood may be a mistyped `ek`, without which the device would be
 * enrolled. */
static int read_heading(struct table *t, const struct cells *c, struct err *err)
{
    for (size_t column = 0; column < COLUMN_COUNT; column++)
        t->cell_of[column] = CELLS_MAX;
    for (size_t i = 0; i < c->count; i++) {
        size_t column = column_named(c->at[i]);
        if (column == COLUMN_COUNT || t->cell_of[column] != CELLS_MAX)
            return err_set(err, ERR_CONFIG,
                           "column %zu is called '%s': the columns are id, key, ak, ek and chip, each once", i + 1,
                           c->at[i]);
        t->cell_of[column] = i;
    }
    t->width = c->count;
    t->has_heading = true;
    return 0;
}

static char *cell_of(const struct table *t, struct cells *c, enum column column)
{
    return t->cell_of[column] < c->count && c->at[t->cell_of[column]][0] != '\0' ? c->at[t->cell_of[column]] : NULL;
}

static int read_hash(char *cell, enum column column, uint8_t *ret, size_t len, struct err *err)
{
    if (cell == NULL)
        return 0;
    for (char *p = cell; *p != '\0'; p++)
        *p = (char)tolower((unsigned char)*p);
    if (len > 0 && hex_decode(bytes_str(cell), ret, len) == 0 && !bytes_is_zero(BYTES(ret, len)))
        return 0;
    return err_set(err, ERR_CONFIG, "%s: '%s' is not %s hex digits, not all zero", names[column], cell,
                   column == CHIP ? "2 to 128" : "64");
}

static int read_device(struct table *t, struct cells *c, struct err *err)
{
    struct device d = {.chip_id_len = 0};
    char *id = cell_of(t, c, ID), *key = cell_of(t, c, KEY), *chip = cell_of(t, c, CHIP);
    if (c->count > t->width)
        return err_set(err, ERR_CONFIG, "%zu columns, but only %zu are known", c->count, t->width);
    TRY(text_name(id != NULL ? id : "", "id", err));
    memcpy(d.id, id, strlen(id) + 1);
    if (key == NULL && t->needs_keys)
        return err_set(err, ERR_CONFIG, "'%s' has no key; a row is ID KEY [AK [EK [CHIP]]]", id);
    d.chip_id_len = chip != NULL && strlen(chip) <= 2 * sizeof(d.chip_id) ? strlen(chip) / 2 : 0;
    TRY(read_hash(key, KEY, d.key_hash, HASH_LEN, err));
    TRY(read_hash(cell_of(t, c, AK), AK, d.ak_hash, HASH_LEN, err));
    TRY(read_hash(cell_of(t, c, EK), EK, d.ek_hash, HASH_LEN, err));
    TRY(read_hash(chip, CHIP, d.chip_id, d.chip_id_len, err));
    if (++t->count > PARTS_ROWS_MAX)
        return err_set(err, ERR_CONFIG, "more than %u devices", PARTS_ROWS_MAX);
    device_pack(&d, t->rows);
    return 0;
}

static int read_lines(struct table *t, struct bytes text, const char *path, struct err *err)
{
    struct cursor left = {text};
    struct cells c;
    for (size_t number = 1; left.left.len > 0; number++) {
        struct bytes line = left.left;
        struct err why;
        if (cursor_line(&left, &line) != 0)
            left.left.len = 0; /* the last one need not end */
        int rc = split(line, &c, &why);
        if (rc == 0 && c.count > 0)
            rc = t->count == 0 && !t->has_heading && is_heading(&c) ? read_heading(t, &c, &why)
                                                                    : read_device(t, &c, &why);
        if (rc != 0)
            return err_set(err, ERR_CONFIG, "%s: line %zu: %s", path, number, why.text);
    }
    if (!buf_ok(t->rows))
        return err_set(err, ERR_NOMEM, "out of memory");
    return t->count > 0 ? 0 : err_set(err, ERR_CONFIG, "%s names no device", path);
}

int device_table_parse(struct bytes typed, const char *path, bool needs_keys, struct buf *ret_rows, size_t *ret_count,
                       struct err *err)
{
    struct table t = {
        .needs_keys = needs_keys, .cell_of = {ID, KEY, AK, EK, CHIP}, .width = COLUMN_COUNT, .rows = ret_rows};
    struct buf text = {0};
    struct err why = {0};
    buf_init(ret_rows, PARTS_PACKED_MAX);
    int rc = plain_text(typed, &text, NULL, &why) == 0 ? read_lines(&t, buf_view(&text), path, err)
                                                       : err_set(err, ERR_CONFIG, "%s: %s", path, why.text);
    buf_done(&text);
    *ret_count = t.count;
    return rc;
}

int device_table_read(const char *path, bool needs_keys, struct buf *ret_rows, size_t *ret_count, struct err *err)
{
    struct buf typed;
    buf_init(ret_rows, PARTS_PACKED_MAX);
    int rc = file_read(path, PARTS_PACKED_MAX, &typed, err);
    if (rc == 0)
        rc = device_table_parse(buf_view(&typed), path, needs_keys, ret_rows, ret_count, err);
    buf_done(&typed);
    return rc;
}
