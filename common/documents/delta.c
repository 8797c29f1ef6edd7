/* delta: compares whole lines, which takes linear time. */
#include "common/documents/delta.h"
#include "common/base/prefix.h"
#include <stdlib.h>
#include <string.h>

#define HEAD "enfilade: delta/v1\n"
#define HEAD_LEN (sizeof(HEAD) - 1)
#define TEXT_MAX ((size_t)3 << 20) /* the limit of a pending item */
#define SAVING_MIN 4096u
#define LINE_MIN 32u       /* a shorter line only continues a copy */
#define BASE_RATIO_MAX 16u /* so that indexing the base does not cost much more than reading the text */
#define SLOTS 4096u

struct delta_piece {
    enum delta_source source;
    struct bytes text; /* within that note, or within the encoded text */
};

struct delta_base delta_base_of(const struct shelf *s)
{
    const struct document *root = shelf_root(s), *status = shelf_last_status(s);
    if (root == NULL || status == NULL)
        return (struct delta_base){{BYTES_NONE, BYTES_NONE}};
    return (struct delta_base){{root->note, status->note}};
}

/* ---- encoding */

/* The line includes its newline, if it has one. */
static bool next_line(struct cursor *in, struct bytes *ret)
{
    if (in->left.len == 0)
        return false;

    const uint8_t *end = memchr(in->left.p, '\n', in->left.len);
    return cursor_take(in, end != NULL ? (size_t)(end - in->left.p) + 1 : in->left.len, ret) == 0;
}

/* FNV-1a. A collision only makes the delta longer. */
static size_t slot_of(struct bytes line)
{
    uint32_t hash = 2166136261u;
    for (size_t i = 0; i < line.len; i++)
        hash = (hash ^ line.p[i]) * 16777619u;
    return hash % SLOTS;
}

static void index_lines(struct delta_base base, struct delta_piece *slots)
{
    struct bytes line;
    for (enum delta_source source = 0; source < DELTA_LITERAL; source++)
        for (struct cursor in = {base.notes[source]}; next_line(&in, &line);) {
            struct delta_piece *slot = &slots[slot_of(line)];
            if (line.len >= LINE_MIN && slot->text.len == 0)
                *slot = (struct delta_piece){source, line};
        }
}

/* Prefers the line that follows the last piece in its note. */
static struct delta_piece find_line(struct delta_base base, const struct delta_piece *slots, struct delta_piece last,
                                    struct bytes line)
{
    if (last.source != DELTA_LITERAL) {
        const struct bytes note = base.notes[last.source], next = BYTES(last.text.p + last.text.len, line.len);
        if (line.len <= note.len - (size_t)(next.p - note.p) && bytes_equal(next, line))
            return (struct delta_piece){last.source, next};
    }

    const struct delta_piece found = slots[slot_of(line)];
    return bytes_equal(found.text, line) ? found : (struct delta_piece){DELTA_LITERAL, line};
}

static void write_piece(struct delta_base base, struct delta_piece p, struct buf *out)
{
    buf_u8(out, (uint8_t)p.source);
    buf_u32be(out, (uint32_t)p.text.len);
    if (p.source == DELTA_LITERAL)
        buf_put(out, p.text);
    else
        buf_u32be(out, (uint32_t)(p.text.p - base.notes[p.source].p));
}

static void write_pieces(struct delta_base base, const struct delta_piece *slots, struct bytes text, struct buf *out)
{
    struct delta_piece last = {DELTA_LITERAL, BYTES(text.p, 0)};
    struct bytes line;
    for (struct cursor in = {text}; next_line(&in, &line);) {
        const struct delta_piece next = find_line(base, slots, last, line);
        if (next.source == last.source && next.text.p == last.text.p + last.text.len) {
            last.text.len += line.len;
        } else {
            write_piece(base, last, out);
            last = next;
        }
    }
    write_piece(base, last, out);
}

bool delta_encode(struct delta_base base, struct bytes text, struct buf *ret)
{
    const size_t base_len = base.notes[DELTA_ROOT].len + base.notes[DELTA_STATUS].len;
    buf_init(ret, TEXT_MAX);
    if (base_len < SAVING_MIN || text.len < SAVING_MIN || text.len > TEXT_MAX || text.len < base_len / BASE_RATIO_MAX)
        return false;

    struct delta_piece *slots = calloc(SLOTS, sizeof(*slots));
    if (slots == NULL)
        return false;
    index_lines(base, slots);

    uint8_t hash[HASH_LEN];
    sha256(text, hash);
    buf_str(ret, HEAD);
    buf_put(ret, BYTES_OF(hash));
    write_pieces(base, slots, text, ret);
    free(slots);
    return buf_ok(ret) && ret->len + SAVING_MIN <= text.len;
}

/* ---- decoding */

struct bytes delta_hash(struct bytes delta)
{
    if (delta.len < HEAD_LEN + HASH_LEN || !bytes_start_with(delta, HEAD))
        return BYTES_NONE;
    return BYTES(delta.p + HEAD_LEN, HASH_LEN);
}

static int read_piece(struct delta_base base, struct cursor *in, struct bytes *ret)
{
    uint8_t source;
    uint32_t len, offset;
    TRY(cursor_u8(in, &source));
    TRY(cursor_u32be(in, &len));
    if (source > DELTA_LITERAL)
        return ERR_FORMAT;
    if (source == DELTA_LITERAL)
        return cursor_take(in, len, ret);

    struct cursor note = {base.notes[source]};
    struct bytes skipped;
    TRY(cursor_u32be(in, &offset));
    TRY(cursor_take(&note, offset, &skipped));
    return cursor_take(&note, len, ret);
}

static bool is_encoded_by(struct bytes text, struct bytes delta)
{
    uint8_t hash[HASH_LEN];
    sha256(text, hash);
    return bytes_equal(delta_hash(delta), BYTES_OF(hash));
}

int delta_decode(struct delta_base base, struct bytes delta, struct buf *ret)
{
    buf_init(ret, TEXT_MAX);
    if (delta_hash(delta).len == 0)
        return ERR_STALE;

    struct cursor in = {BYTES(delta.p + HEAD_LEN + HASH_LEN, delta.len - HEAD_LEN - HASH_LEN)};
    struct bytes piece;
    while (read_piece(base, &in, &piece) == 0)
        buf_put(ret, piece);
    if (buf_ok(ret) && is_encoded_by(buf_view(ret), delta))
        return 0;

    /* A new status often arrives from another node first, and has then replaced its own base. */
    ret->len = 0;
    buf_put(ret, base.notes[DELTA_STATUS]);
    return buf_ok(ret) && is_encoded_by(buf_view(ret), delta) ? 0 : ERR_STALE;
}
