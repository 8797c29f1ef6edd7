/* device_table: splits lines into cells and converts the cells to devices.
 *
 * A device's values cannot contain a separator, so their quotes are only stripped. Extra columns may hold any text,
 * quoted as in RFC 4180. */
#include "orchestrator/admin/publish/device_table.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/normalize.h"
#include "common/base/split.h"
#include "common/documents/parts_build.h"
#include <ctype.h>
#include <string.h>
#include <strings.h>

#define CELLS_MAX 64u /* one bit each in a uint64_t */
#define CELL_MAX 200u /* characters; more than any value has */

enum column { ID, KEY, AK, EK, CHIP, COLUMN_COUNT };
static const char *const names[COLUMN_COUNT] = {"id", "key", "ak", "ek", "chip"};

struct cells {
    char at[CELLS_MAX][CELL_MAX + 1];
    size_t count; /* up to the last that is not empty */
};

struct table {
    bool needs_keys, has_heading;
    size_t cell_of[COLUMN_COUNT], width, count; /* cell_of: CELLS_MAX where there is no such column */
    uint64_t extra;                             /* bits: the cells that are not read */
    uint8_t separator;                          /* 0: each line has its own */
    struct cells heading;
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

static struct bytes first_line(struct bytes text)
{
    return bytes_take_until(&text, '\n');
}

static uint8_t separator_of(struct bytes text)
{
    const struct bytes line = bytes_take_until(&text, '#');

    for (const char *s = ",;\t"; *s != '\0'; s++)
        if (line.len > 0 && memchr(line.p, *s, line.len) != NULL)
            return (uint8_t)*s;
    return ' ';
}

/* Where the cell at the front of text ends; SIZE_MAX if its quote is never closed. */
static size_t cell_end(struct bytes text, uint8_t separator, bool is_extra)
{
    size_t at = 0;
    while (separator != ' ' && at < text.len && text.p[at] == ' ')
        at++;

    while (is_extra && at < text.len && text.p[at] == '"') { /* a doubled quote ends one part and begins the next */
        const uint8_t *close = memchr(text.p + at + 1, '"', text.len - at - 1);
        if (close == NULL)
            return SIZE_MAX;
        at = (size_t)(close - text.p) + 1;
    }

    while (at < text.len && text.p[at] != separator && text.p[at] != '\n' && (is_extra || text.p[at] != '#'))
        at++;
    return at;
}

static void add_cell(struct cells *c, size_t index, struct bytes cell)
{
    size_t len = bytes_is(cell, "-") ? 0 : min_size(cell.len, CELL_MAX);
    memcpy(c->at[index], cell.p, len);
    c->at[index][len] = '\0';
    if (len > 0)
        c->count = index + 1;
}

/* Takes one row from the front of left, which is not empty. */
static int split(struct bytes *left, uint8_t separator, uint64_t extra, struct cells *ret, struct err *err)
{
    struct bytes line = strip(first_line(*left));
    bool has_more = line.len == 0 || line.p[0] != '#';
    ret->count = 0;

    for (size_t next = 0; has_more;) {
        bool is_extra = next < CELLS_MAX && (extra >> next & 1) != 0;
        size_t end = cell_end(*left, separator, is_extra);
        if (end == SIZE_MAX)
            return err_set(err, ERR_CONFIG, "the quote that begins column %zu is never closed", next + 1);

        struct bytes cell = strip(BYTES(left->p, end));
        has_more = end < left->len && left->p[end] == separator;
        *left = BYTES(left->p + end + has_more, left->len - end - has_more);

        if (cell.len == 0 && (separator == ' ' || next == CELLS_MAX))
            continue;
        if (next == CELLS_MAX || (cell.len > CELL_MAX && !is_extra))
            return err_set(err, ERR_CONFIG, "more than %u columns, or a value of more than %u characters", CELLS_MAX,
                           CELL_MAX);
        add_cell(ret, next++, cell);
    }

    size_t rest = first_line(*left).len; /* a comment */
    rest += rest < left->len;
    *left = BYTES(left->p + rest, left->len - rest);
    return 0;
}

/* "AB:CD" becomes "abcd"; colons anywhere else stay, and are refused later. */
static void plain_hex(char *cell)
{
    size_t len = strlen(cell), kept = 0;
    bool has_colons = len % 3 == 2;
    for (size_t i = 2; has_colons && i < len; i += 3)
        has_colons = cell[i] == ':';

    for (size_t i = 0; i < len; i++)
        if (!has_colons || i % 3 != 2)
            cell[kept++] = (char)tolower((unsigned char)cell[i]);
    cell[kept] = '\0';
}

static bool is_hash(const char *cell)
{
    char hex[CELL_MAX + 1];
    memcpy(hex, cell, strlen(cell) + 1);
    plain_hex(hex);
    return strlen(hex) >= 2 * (size_t)HASH_LEN && hex[strspn(hex, "0123456789abcdef")] == '\0';
}

/* ---- the heading */

static size_t column_named(const char *name)
{
    size_t column = 0;
    while (column < COLUMN_COUNT && strcasecmp(name, names[column]) != 0)
        column++;
    return column;
}

static size_t count_known(const struct cells *c)
{
    size_t known = 0;
    for (size_t i = 0; i < c->count; i++)
        known += column_named(c->at[i]) < COLUMN_COUNT;
    return known;
}

static bool has_cell(const struct cells *c, bool (*is)(const char *cell))
{
    for (size_t i = 0; i < c->count; i++)
        if (is(c->at[i]))
            return true;
    return false;
}

static bool is_id_name(const char *cell)
{
    return column_named(cell) == ID;
}

/* A device may be called "id", but then a hash follows. */
static bool is_heading(const struct cells *c)
{
    return count_known(c) >= 2 || (has_cell(c, is_id_name) && !has_cell(c, is_hash));
}

/* Such a row is not a header, even if its comment contains column names. */
static bool is_device(const struct cells *c)
{
    return !is_heading(c) && (has_cell(c, is_hash) || (c->count == 1 && name_ok(bytes_str(c->at[0]))));
}

/* Advances `left` past the header if the first row is one. Extra columns fix the separator for all rows. */
static bool find_heading(struct table *t, struct bytes *left)
{
    struct cells *c = &t->heading;
    struct bytes rest = *left;
    uint8_t separator = t->separator != 0 ? t->separator : separator_of(first_line(rest));
    bool is_split = split(&rest, separator, 0, c, NULL) == 0;

    if (is_split && is_device(c))
        return false;
    if (is_split && is_heading(c) && count_known(c) == c->count) {
        *left = rest;
        return true;
    }

    for (const char *s = ",;\t| "; *s != '\0'; s++) {
        if (t->separator != 0 && t->separator != (uint8_t)*s)
            continue;

        rest = *left;
        if (split(&rest, (uint8_t)*s, UINT64_MAX, c, NULL) == 0 && is_heading(c)) {
            t->separator = (uint8_t)*s;
            *left = rest;
            return true;
        }
    }
    return false;
}

/* Returns the missing column that this name resembles, as "EK hash" and "chip_id" do, or COLUMN_COUNT. */
static size_t resembled_column(const struct table *t, const char *name)
{
    for (size_t column = KEY; column < COLUMN_COUNT; column++) {
        if (t->cell_of[column] != CELLS_MAX)
            continue;

        size_t len = strlen(names[column]);
        for (const char *at = name; (at = strcasestr(at, names[column])) != NULL; at++) {
            bool starts_word = at == name || !isalpha((unsigned char)at[-1]);
            if (starts_word && !islower((unsigned char)at[len]))
                return column;
        }
    }
    return COLUMN_COUNT;
}

static int check_misnamed(const struct table *t, struct err *err)
{
    const struct cells *c = &t->heading;
    for (size_t i = 0; i < c->count; i++) {
        size_t column = resembled_column(t, c->at[i]);
        if (column < COLUMN_COUNT)
            return err_set(
                err, ERR_CONFIG,
                "column %zu is called '%s': rename it to %s if it should be read, or to something else if not", i + 1,
                c->at[i], names[column]);
    }
    return 0;
}

/* An extra column may be a misnamed `ek`, and the device would then be enrolled without it. See also check_extra. */
static int read_heading(struct table *t, struct err *err)
{
    const struct cells *c = &t->heading;
    for (size_t column = 0; column < COLUMN_COUNT; column++)
        t->cell_of[column] = CELLS_MAX;

    for (size_t i = 0; i < c->count; i++) {
        size_t column = column_named(c->at[i]);
        if (column == COLUMN_COUNT)
            t->extra |= UINT64_C(1) << i;
        else if (t->cell_of[column] != CELLS_MAX)
            return err_set(err, ERR_CONFIG, "column %zu is called '%s', as an earlier one is", i + 1, c->at[i]);
        else
            t->cell_of[column] = i;
    }

    if (t->cell_of[ID] == CELLS_MAX)
        return err_set(err, ERR_CONFIG, "no column is called id");

    if (t->needs_keys)
        TRY(check_misnamed(t, err));

    t->width = c->count;
    t->has_heading = true;
    return 0;
}

/* ---- rows */

static int check_extra(const struct table *t, const struct cells *c, struct err *err)
{
    if (!t->needs_keys || count_known(&t->heading) >= COLUMN_COUNT)
        return 0;

    for (size_t i = 0; i < c->count; i++)
        if ((t->extra >> i & 1) != 0 && is_hash(c->at[i]))
            return err_set(err, ERR_CONFIG,
                           "column %zu is called '%s' and holds a hash, which would not be enrolled: call it key, ak, "
                           "ek or chip, or delete it",
                           i + 1, t->heading.at[i]);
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
    plain_hex(cell);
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
        return err_set(err, ERR_CONFIG, "%zu columns, but only %zu are known; name them all in a first row", c->count,
                       t->width);
    if (t->extra != 0)
        TRY(check_extra(t, c, err));

    TRY(text_name(id != NULL ? id : "", "id", err));
    WORDS_COPY(d.id, id);
    if (key == NULL && t->needs_keys)
        return err_set(err, ERR_CONFIG, "'%s' has no key; a row is ID KEY [AK [EK [CHIP]]]", id);

    if (chip != NULL)
        plain_hex(chip);
    d.chip_id_len = chip != NULL && strlen(chip) <= 2 * sizeof(d.chip_id) ? strlen(chip) / 2 : 0;

    TRY(read_hash(key, KEY, d.key_hash, HASH_LEN, err));
    TRY(read_hash(cell_of(t, c, AK), AK, d.ak_hash, HASH_LEN, err));
    TRY(read_hash(cell_of(t, c, EK), EK, d.ek_hash, HASH_LEN, err));
    TRY(read_hash(chip, CHIP, d.chip_id, d.chip_id_len, err));

    t->count++;
    if (t->count > PARTS_ROWS_MAX)
        return err_set(err, ERR_CONFIG, "more than %u workloads", PARTS_ROWS_MAX);
    device_pack(&d, t->rows);
    return 0;
}

/* Handles Excel's first line "sep=;". If the separator is a tab, it was already stripped as trailing whitespace. */
static bool take_separator(struct table *t, struct bytes *left)
{
    struct bytes line = first_line(*left), said = strip(line);
    if (said.len < 4 || strncasecmp((const char *)said.p, "sep=", 4) != 0 || line.len == left->len)
        return false;

    t->separator = said.len > 4 && strchr(",;|", said.p[4]) != NULL ? said.p[4] : 0;
    *left = BYTES(left->p + line.len + 1, left->len - line.len - 1);
    return true;
}

static int read_row(struct table *t, struct bytes *left, struct err *err)
{
    struct cells c;
    bool is_first = t->count == 0 && !t->has_heading;
    if (is_first && take_separator(t, left))
        return 0;
    if (is_first && find_heading(t, left))
        return read_heading(t, err);

    TRY(split(left, t->separator != 0 ? t->separator : separator_of(first_line(*left)), t->extra, &c, err));
    if (is_first && c.count > 0 && !has_cell(&c, is_hash) && !name_ok(bytes_str(c.at[0])))
        return err_set(err, ERR_CONFIG, "'%s' is not a workload's id, and no column is called id; put # before a title",
                       c.at[0]);
    return c.count > 0 ? read_device(t, &c, err) : 0;
}

static int read_lines(struct table *t, struct bytes left, const char *path, struct err *err)
{
    for (size_t number = 1; left.len > 0;) {
        const uint8_t *at = left.p;
        struct err why = {0};
        if (read_row(t, &left, &why) != 0)
            return err_set(err, ERR_CONFIG, "%s: line %zu: %s", path, number, why.text);
        for (; at < left.p; at++)
            number += *at == '\n';
    }

    if (!buf_ok(t->rows))
        return err_nomem(err);
    if (t->count == 0)
        return err_set(err, ERR_CONFIG, "%s names no workload", path);
    return 0;
}

int device_table_parse(struct bytes typed, const char *path, bool needs_keys, struct buf *ret_rows, size_t *ret_count,
                       struct err *err)
{
    struct table t = {
        .needs_keys = needs_keys, .cell_of = {ID, KEY, AK, EK, CHIP}, .width = COLUMN_COUNT, .rows = ret_rows};
    buf_init(ret_rows, PARTS_PACKED_MAX);

    CLEANUP(buf_done) struct buf text = {0};
    struct err why = {0};
    if (normalize_text(typed, &text, NULL, &why) != 0)
        return err_set(err, ERR_CONFIG, "%s: %s", path, why.text);

    TRY(read_lines(&t, buf_view(&text), path, err));
    *ret_count = t.count;
    return 0;
}

int device_table_read(const char *path, bool needs_keys, struct buf *ret_rows, size_t *ret_count, struct err *err)
{
    buf_init(ret_rows, PARTS_PACKED_MAX);
    CLEANUP(buf_done) struct buf typed;
    TRY(file_read(path, PARTS_PACKED_MAX, &typed, err));
    return device_table_parse(buf_view(&typed), path, needs_keys, ret_rows, ret_count, err);
}
