/* run_fuzz: the reader of fields agrees with Jansson, a template always advances, and an escaped value stays text. */
#include "orchestrator/cli/run/secret_template.h"
#include "orchestrator/fields/field_index.h"
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OUTPUT_MAX ((size_t)16 << 20)
#define DEPTH_MAX 4

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void collect(void *arg, struct bytes piece)
{
    buf_put(arg, piece);
}

static void try_index(struct bytes secret, const char *field)
{
    struct field_index *index = NULL;
    struct field f, expected;
    const bool exists = fields_look_up(secret, field, &expected, NULL) == 0;
    const bool is_found = field_index_new(secret, &index, NULL) == 0 && field_index_find(index, field, &f, NULL) == 0;
    if (is_found != exists)
        abort();
    if (exists && (f.raw.p != expected.raw.p || f.raw.len != expected.raw.len || f.line != expected.line))
        abort();
    field_index_free(index);
}

static void try_field(struct bytes secret, const char *field)
{
    struct buf value;
    struct field f;
    buf_init(&value, OUTPUT_MAX);
    if (fields_look_up(secret, field, &f, NULL) == 0 && field_write(&f, collect, &value, NULL) != 0 && value.len > 0)
        abort();
    buf_done(&value);
    try_index(secret, field);
}

static void compare_value(const struct field *f, struct bytes value, const json_t *expected)
{
    if (f->kind == FIELD_STRING) {
        if (!json_is_string(expected) ||
            !bytes_equal(value, BYTES(json_string_value(expected), json_string_length(expected))))
            abort();
        return;
    }
    json_t *parsed = json_loadb((const char *)value.p, value.len, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    if (!json_equal(parsed, expected))
        abort();
    json_decref(parsed);
}

/* `expected` is NULL for a dotenv file, and for JSON that Jansson cannot hold. */
static void try_entries(struct fields all, const json_t *expected, unsigned depth)
{
    struct field f;
    size_t count = 0;
    for (size_t line = all.line; fields_next(&all, &f); line = f.line, count++) {
        const json_t *member =
            all.kind == FIELD_ARRAY ? json_array_get(expected, count) : json_object_get(expected, f.key);
        bool is_compared = expected != NULL && !f.is_key_unusable;
        struct buf value;
        buf_init(&value, OUTPUT_MAX);
        bool has_value = field_write(&f, collect, &value, NULL) == 0;
        if (f.line < line || value.len > f.raw.len || (is_compared && has_value == json_is_null(member)))
            abort();
        if (is_compared && has_value)
            compare_value(&f, buf_view(&value), member);
        buf_done(&value);
        if ((f.kind == FIELD_OBJECT || f.kind == FIELD_ARRAY) && depth < DEPTH_MAX)
            try_entries(fields_inside(&f), is_compared ? member : NULL, depth + 1);
    }
    if (expected != NULL && count != json_object_size(expected) + json_array_size(expected))
        abort();
}

/* Descending with fields_next_open, and by a pointer, finds what fields_next finds. `pointer` leads to *all, or is
 * NULL. */
/* NOLINTNEXTLINE(misc-no-recursion): `depth` limits it */
static void try_descending(struct fields top, struct fields *all, const char *pointer, unsigned depth)
{
    struct fields plain = *all;
    struct field expected, f;
    for (size_t index = 0; fields_next(&plain, &expected); index++) {
        char path[(DEPTH_MAX + 1) * (FIELD_KEY_MAX + 1) + 1];
        if (all->kind == FIELD_ARRAY)
            (void)snprintf(expected.key, sizeof(expected.key), "%zu", index);
        const bool has_path = pointer != NULL && !expected.is_key_unusable && strpbrk(expected.key, "~/") == NULL;
        (void)snprintf(path, sizeof(path), "%s/%s", has_path ? pointer : "", expected.key);

        if (has_path && index < 4) {
            const bool is_found = fields_find(top, path, &f, NULL) == 0;
            if (!is_found || f.raw.p != expected.raw.p || f.raw.len != expected.raw.len || f.line != expected.line)
                abort();
        }

        if (depth == DEPTH_MAX) {
            *all = plain;
            continue;
        }
        if (!fields_next_open(all, &f) || f.raw.p != expected.raw.p || f.line != expected.line)
            abort();
        if (field_is_container(&f)) {
            struct fields inside = fields_inside(&f);
            try_descending(top, &inside, has_path ? path : NULL, depth + 1);
            fields_leave(all, inside);
        }
        if (all->rest.p != plain.rest.p || all->line != plain.line)
            abort();
    }
}

static bool is_limit_of_jansson(const json_error_t *why)
{
    enum json_error_code code = json_error_code(why);
    return code == json_error_numeric_overflow || code == json_error_duplicate_key ||
           code == json_error_null_byte_in_key || code == json_error_stack_overflow;
}

static void try_fields(struct bytes text)
{
    struct fields all;
    json_error_t why;
    bool is_valid = fields_init(&all, text, &(struct err){0}) == 0;
    json_t *expected = NULL;
    if (fields_is_json(text) && memchr(text.p, '\0', text.len) == NULL) {
        size_t mark_len = text.p[0] == 0xef ? 3 : 0;
        expected = json_loadb((const char *)text.p + mark_len, text.len - mark_len,
                              JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &why);
        if (expected != NULL ? !is_valid : is_valid && !is_limit_of_jansson(&why))
            abort();
    }
    if (is_valid) {
        try_entries(all, expected, 0);
        struct fields position = all;
        try_descending(all, &position, expected != NULL ? "" : NULL, 0); /* Jansson has refused repeated keys */
    }
    json_decref(expected);
}

/* The fields that the template names are also looked up in the input. */
static void try_template(struct bytes text)
{
    struct secret_template_piece piece;
    struct secret_template_position at = {0};
    for (size_t count = 0; at.offset < text.len; count++) {
        size_t before = at.offset;
        if (secret_template_next(text, &at, &piece, &(struct err){0}) != 0)
            return;
        if (at.offset <= before || at.offset > text.len || piece.text.len > at.offset - before)
            abort();
        if (piece.field[0] != '\0' && count < 4)
            try_field(text, piece.field);
    }
}

static void try_json_filter(struct bytes value)
{
    struct buf quoted;
    json_t *expected = json_stringn(value.len > 0 ? (const char *)value.p : "", value.len); /* NULL unless UTF-8 */
    buf_init(&quoted, OUTPUT_MAX);
    buf_u8(&quoted, '"');
    secret_template_escape(SECRET_TEMPLATE_JSON, value, collect, &quoted);
    buf_u8(&quoted, '"');
    json_t *parsed = json_loadb((const char *)quoted.p, quoted.len, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    if (expected != NULL && !json_equal(expected, parsed))
        abort();
    json_decref(expected);
    json_decref(parsed);
    buf_done(&quoted);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    try_field(BYTES(data, size), "KEY");
    try_field(BYTES(data, size), "/a~1b/0");
    try_fields(BYTES(data, size));
    try_template(BYTES(data, size));
    try_json_filter(BYTES(data, size));
    return 0;
}
