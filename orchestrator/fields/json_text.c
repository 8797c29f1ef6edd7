/* json_text: checks the syntax without building a tree or converting numbers. */
#include "orchestrator/fields/json_text.h"
#include "common/base/secret.h"
#include "orchestrator/fields/scan.h"
#include <ctype.h>
#include <string.h>

#define EACH_BYTE UINT64_C(0x0101010101010101)
#define HIGH_SURROGATES 0xd800u
#define LOW_SURROGATES 0xdc00u
#define SURROGATE_COUNT 0x400u /* of each kind */

/* ---- strings */

static bool take_code_unit(struct bytes *text, uint32_t *ret)
{
    static const char digits[] = SCAN_DIGITS "abcdef";
    *ret = 0;
    if (!scan_word(text, "\\u"))
        return false;

    for (int i = 0; i < 4; i++) {
        if (!scan_begins_with_one_of(*text, SCAN_DIGITS "abcdefABCDEF"))
            return false;
        *ret = *ret * 16 + (uint32_t)(strchr(digits, tolower(scan_take(text, 1).p[0])) - digits);
    }
    return true;
}

static bool take_escape(struct bytes *text, uint32_t *ret)
{
    static const char escapes[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t";
    uint32_t low;
    if (text->len >= 2 && scan_is_one_of(text->p[1], escapes)) {
        *ret = (uint32_t)meanings[strchr(escapes, scan_take(text, 2).p[1]) - escapes];
        return true;
    }

    /* A character beyond U+FFFF is a high surrogate followed by a low one. Neither may occur alone. */
    if (!take_code_unit(text, ret) || *ret - LOW_SURROGATES < SURROGATE_COUNT)
        return false;
    if (*ret - HIGH_SURROGATES >= SURROGATE_COUNT)
        return true;
    if (!take_code_unit(text, &low) || low - LOW_SURROGATES >= SURROGATE_COUNT)
        return false;
    *ret = 0x10000 + (*ret - HIGH_SURROGATES) * SURROGATE_COUNT + (low - LOW_SURROGATES);
    return true;
}

static bool take_character(struct bytes *text, uint32_t *ret)
{
    struct cursor c = {*text};
    if (scan_begins_with_one_of(*text, "\\"))
        return take_escape(text, ret);
    if (cursor_utf8(&c, ret) != 0 || *ret < ' ')
        return false;

    *text = c.left;
    return true;
}

/* Tests eight characters at once. If all are ASCII, a subtraction sets a high bit only if one of them is too low. */
static bool are_eight_plain(const uint8_t *p)
{
    uint64_t word;
    memcpy(&word, p, sizeof(word));

    const uint64_t controls = word - ' ' * EACH_BYTE;
    const uint64_t quotes = (word ^ '"' * EACH_BYTE) - EACH_BYTE;
    const uint64_t backslashes = (word ^ '\\' * EACH_BYTE) - EACH_BYTE;
    return ((word | controls | quotes | backslashes) & 0x80 * EACH_BYTE) == 0;
}

/* Takes the characters that stand for themselves. Long strings are base64, and consist of nothing else. */
static struct bytes take_plain(struct bytes *text)
{
    size_t len = 0;
    while (len + 8 <= text->len && are_eight_plain(text->p + len))
        len += 8;
    while (len < text->len && text->p[len] >= ' ' && text->p[len] < 0x80 && text->p[len] != '"' && text->p[len] != '\\')
        len++;
    return scan_take(text, len);
}

static bool take_string(struct bytes *text)
{
    uint32_t c;
    if (!scan_word(text, "\""))
        return false;
    for (take_plain(text); !scan_word(text, "\""); take_plain(text))
        if (!take_character(text, &c))
            return false;
    return true;
}

/* ---- values */

static bool take_mark(struct bytes *text, const char *mark)
{
    scan_while(text, SCAN_SPACES);
    return scan_word(text, mark);
}

static bool take_number(struct bytes *text)
{
    scan_word(text, "-");
    if (!scan_word(text, "0") && scan_while(text, SCAN_DIGITS).len == 0)
        return false;
    if (scan_word(text, ".") && scan_while(text, SCAN_DIGITS).len == 0)
        return false;
    if (!scan_word(text, "e") && !scan_word(text, "E"))
        return true;

    if (scan_begins_with_one_of(*text, "+-"))
        scan_take(text, 1);
    return scan_while(text, SCAN_DIGITS).len > 0;
}

static bool take_scalar(struct bytes *text)
{
    if (scan_begins_with_one_of(*text, "\""))
        return take_string(text);
    return scan_word(text, "true") || scan_word(text, "false") || scan_word(text, "null") || take_number(text);
}

static bool take_key(struct bytes *text)
{
    scan_while(text, SCAN_SPACES);
    return take_string(text) && take_mark(text, ":");
}

static bool take_end(struct bytes *text, bool is_object)
{
    return take_mark(text, is_object ? "}" : "]");
}

bool json_text_take(struct bytes *text)
{
    bool is_object[JSON_TEXT_DEPTH_MAX]; /* for each object or array that is open */
    size_t depth = 0;
    do {
        if (depth > 0 && is_object[depth - 1] && !take_key(text))
            return false;

        scan_while(text, SCAN_SPACES);
        if (scan_begins_with_one_of(*text, "{[") && depth < JSON_TEXT_DEPTH_MAX) {
            is_object[depth] = scan_take(text, 1).p[0] == '{';
            if (!take_end(text, is_object[depth])) {
                depth++;
                continue;
            }
        } else if (!take_scalar(text)) {
            return false;
        }

        while (depth > 0 && take_end(text, is_object[depth - 1]))
            depth--;
        if (depth > 0 && !take_mark(text, ","))
            return false;
    } while (depth > 0);
    return true;
}

/* ---- writing */

/* RFC 3629, section 3. */
static struct bytes encode_utf8(uint32_t c, uint8_t out[4])
{
    static const uint8_t first_bits[] = {0x00, 0xc0, 0xe0, 0xf0};
    size_t following = (size_t)(c >= 0x80) + (size_t)(c >= 0x800) + (size_t)(c >= 0x10000);
    for (size_t i = following; i > 0; i--, c >>= 6)
        out[i] = (uint8_t)(0x80 | (c & 0x3f));
    out[0] = (uint8_t)(first_bits[following] | c);
    return BYTES(out, following + 1);
}

/* `rest` follows the opening quote. */
static void write_string(struct bytes rest, void (*sink)(void *arg, struct bytes piece), void *arg)
{
    uint8_t encoded[4];
    while (rest.len > 1) {
        const struct bytes plain = take_plain(&rest);
        uint32_t c = 0;
        if (plain.len == 0 && !take_character(&rest, &c))
            break;
        sink(arg, plain.len > 0 ? plain : encode_utf8(c, encoded));
    }
    wipe(encoded, sizeof(encoded));
}

void json_text_write(struct bytes value, void (*sink)(void *arg, struct bytes piece), void *arg)
{
    if (scan_word(&value, "\"")) {
        write_string(value, sink, arg);
        return;
    }

    while (value.len > 0) {
        struct bytes token = value;
        if (!take_string(&value))
            scan_until(&value, "\"" SCAN_SPACES);
        sink(arg, scan_before(token, value));
        scan_while(&value, SCAN_SPACES);
    }
}
