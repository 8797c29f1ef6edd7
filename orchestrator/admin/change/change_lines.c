/* change_lines: each value has exactly one spelling. */
#include "orchestrator/admin/change/change_lines.h"
#include "common/base/yaml.h"
#include <string.h>

bool change_lines_text(struct cursor *in, const char *key, char *ret, size_t size)
{
    struct cursor ahead = *in;
    struct bytes head, line;
    const bool has_key = cursor_take(&ahead, strlen(key), &head) == 0 && bytes_is(head, key) &&
                         cursor_take(&ahead, 2, &head) == 0 && bytes_is(head, ": ");
    if (!has_key || cursor_line(&ahead, &line) != 0 || line.len >= size)
        return false;

    for (size_t i = 0; i < line.len; i++) {
        if (line.p[i] < ' ' || line.p[i] > '~')
            return false;
        ret[i] = (char)line.p[i];
    }
    ret[line.len] = '\0';

    *in = ahead;
    return true;
}

bool change_lines_number(struct cursor *in, const char *key, uint64_t *ret)
{
    struct cursor ahead = *in;
    char value[24];
    if (!change_lines_text(&ahead, key, value, sizeof(value)) || text_u64(value, key, 0, UINT32_MAX, ret, NULL) != 0)
        return false;
    *in = ahead;
    return true;
}

bool change_lines_hex(struct cursor *in, const char *key, uint8_t *ret, size_t len)
{
    struct cursor ahead = *in;
    char value[129];
    if (!change_lines_text(&ahead, key, value, sizeof(value)) || hex_decode(bytes_str(value), ret, len) != 0)
        return false;
    *in = ahead;
    return true;
}

bool change_lines_signature(struct cursor *in, const char *key, struct signature *ret)
{
    struct cursor ahead = *in;
    char value[2 * SIGNATURE_MAX_LEN + 1];
    uint8_t bytes[SIGNATURE_MAX_LEN];
    if (!change_lines_text(&ahead, key, value, sizeof(value)))
        return false;

    const size_t len = strlen(value) / 2;
    if (hex_decode(bytes_str(value), bytes, len) != 0 || !signature_copy(BYTES(bytes, len), ret))
        return false;
    *in = ahead;
    return true;
}

bool change_lines_block(struct cursor *in, const char *key, struct bytes *ret)
{
    struct cursor ahead = *in;
    uint64_t len = 0;
    if (!change_lines_number(&ahead, key, &len) || cursor_take(&ahead, (size_t)len, ret) != 0)
        return false;
    *in = ahead;
    return true;
}

void change_lines_write_block(const char *key, struct bytes text, struct buf *out)
{
    buf_printf(out, "%s: %zu\n", key, text.len);
    buf_put(out, text);
}
