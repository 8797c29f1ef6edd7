/* base64url: translates to and from the padded base64 of bytes.h. */
#include "common/base/base64url.h"

void base64url_encode(struct bytes data, struct buf *out)
{
    const size_t from = out->len;
    buf_base64(out, data);
    if (!buf_ok(out))
        return;

    while (out->len > from && out->p[out->len - 1] == '=')
        out->len--;

    for (size_t i = from; i < out->len; i++) {
        if (out->p[i] == '+')
            out->p[i] = '-';
        else if (out->p[i] == '/')
            out->p[i] = '_';
    }
}

/* Returns the base64 character for a base64url one, and an invalid one for those that only base64 has. */
static uint8_t to_base64(uint8_t c)
{
    if (c == '+' || c == '/' || c == '=')
        return '?';
    if (c == '-')
        return '+';
    return c == '_' ? '/' : c;
}

bool base64url_decode(struct bytes text, struct buf *out)
{
    for (size_t at = 0; at < text.len; at += 4) {
        uint8_t group[4] = {'=', '=', '=', '='};
        for (size_t i = 0; i < 4 && at + i < text.len; i++)
            group[i] = to_base64(text.p[at + i]);

        uint8_t data[3];
        size_t len = 0;
        if (base64_decode(BYTES_OF(group), data, sizeof(data), &len) != 0)
            return false;
        buf_put(out, BYTES(data, len));
    }
    return buf_ok(out);
}
