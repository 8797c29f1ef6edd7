/* run_fuzz: a field is delivered whole or not at all, a template always advances, and an escaped value stays text. */
#include "orchestrator/cli/run/secret_template.h"
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#define OUTPUT_MAX ((size_t)16 << 20)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void collect(void *arg, struct bytes piece)
{
    buf_put(arg, piece);
}

static void try_field(struct bytes secret, const char *field)
{
    struct buf value;
    struct field f;
    buf_init(&value, OUTPUT_MAX);
    if (fields_look_up(secret, field, &f, NULL) == 0 && field_write(&f, collect, &value, NULL) != 0 && value.len > 0)
        abort();
    buf_done(&value);
}

/* The fields that the template names are also looked up in the input. */
static void try_template(struct bytes text)
{
    struct secret_template_piece piece;
    for (size_t offset = 0, count = 0; offset < text.len; count++) {
        size_t before = offset;
        if (secret_template_next(text, &offset, &piece, &(struct err){0}) != 0)
            return;
        if (offset <= before || offset > text.len || piece.text.len > offset - before)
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
    try_template(BYTES(data, size));
    try_json_filter(BYTES(data, size));
    return 0;
}
