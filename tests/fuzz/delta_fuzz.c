/* delta_fuzz: a decoded text has the hash that its delta names, and an encoded text decodes to itself. */
#include "common/base/cleanup.h"
#include "common/documents/delta.h"
#include <stdlib.h>

#define LINE_COUNT 256u
#define LINE_LEN 41u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_delta(struct delta_base base, struct bytes delta)
{
    CLEANUP(buf_done) struct buf text;
    if (delta_decode(base, delta, &text) != 0)
        return;

    uint8_t hash[HASH_LEN];
    sha256(buf_view(&text), hash);
    if (!bytes_equal(delta_hash(delta), BYTES_OF(hash)))
        abort();
}

/* The text is a line of the base for each byte of the input, then the whole base, and then the input itself. */
static void try_text(struct delta_base base, struct bytes lines, struct bytes data)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, DOCUMENT_MAX);
    for (size_t i = 0; i < data.len && i < LINE_COUNT; i++)
        buf_put(&text, BYTES(lines.p + (size_t)data.p[i] * LINE_LEN, LINE_LEN));
    buf_put(&text, lines);
    buf_put(&text, data);

    CLEANUP(buf_done) struct buf delta = {0};
    CLEANUP(buf_done) struct buf decoded = {0};
    if (!delta_encode(base, buf_view(&text), &delta) || delta_decode(base, buf_view(&delta), &decoded) != 0 ||
        !bytes_equal(buf_view(&decoded), buf_view(&text)))
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct buf lines;
    if (lines.len == 0) {
        buf_init(&lines, DOCUMENT_MAX);
        for (unsigned i = 0; i < LINE_COUNT; i++)
            buf_printf(&lines, "%040u\n", i);
    }

    const size_t half = lines.len / 2;
    const struct delta_base base = {{BYTES(lines.p, half), BYTES(lines.p + half, half)}};
    try_delta(base, BYTES(data, size));
    try_text(base, buf_view(&lines), BYTES(data, size));
    return 0;
}
