/* base64url: calls libsodium for one piece at a time. */
#include "common/base/base64url.h"
#include "common/base/minmax.h"
#include <sodium/utils.h>

#define VARIANT sodium_base64_VARIANT_URLSAFE_NO_PADDING
#define DATA_LEN 192 /* bytes of a piece */
#define TEXT_LEN 256 /* its characters */

void base64url_encode(struct bytes data, struct buf *out)
{
    char text[TEXT_LEN + 1];
    for (size_t at = 0; at < data.len; at += DATA_LEN)
        buf_str(out, sodium_bin2base64(text, sizeof(text), data.p + at, min_size(data.len - at, DATA_LEN), VARIANT));
}

bool base64url_decode(struct bytes text, struct buf *out)
{
    for (size_t at = 0; at < text.len; at += TEXT_LEN) {
        const struct bytes piece = BYTES(text.p + at, min_size(text.len - at, TEXT_LEN));
        uint8_t data[DATA_LEN];
        size_t len = 0;
        if (sodium_base642bin(data, sizeof(data), (const char *)piece.p, piece.len, NULL, &len, NULL, VARIANT) != 0)
            return false;

        /* libsodium 1.0.18 reads every byte above 127 as '_'. */
        char again[TEXT_LEN + 1];
        if (!bytes_is(piece, sodium_bin2base64(again, sizeof(again), data, len, VARIANT)))
            return false;
        buf_put(out, BYTES(data, len));
    }
    return buf_ok(out);
}
