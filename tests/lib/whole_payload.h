/* whole_payload: seals and opens a payload in memory. The programs stream it chunk by chunk. */
#ifndef ENFILADE_TESTS_WHOLE_PAYLOAD_H
#define ENFILADE_TESTS_WHOLE_PAYLOAD_H

#include "common/crypto/payload.h"
#include <stdlib.h>

static inline size_t payload_sealed_len(size_t plain_len)
{
    size_t chunks = plain_len == 0 ? 1 : (plain_len - 1) / PAYLOAD_CHUNK + 1;
    return plain_len + chunks * PAYLOAD_TAG;
}

static inline int payload_seal(const struct secret *key, struct bytes aad, struct bytes plain, struct buf *ret_sealed)
{
    struct payload *p = NULL;
    uint8_t *chunk = malloc(PAYLOAD_CHUNK + PAYLOAD_TAG);
    int rc = chunk != NULL ? payload_new(key, aad, true, &p) : ERR_NOMEM;
    size_t at = 0;
    for (bool last = false; rc == 0 && !last;) {
        size_t len = plain.len - at < PAYLOAD_CHUNK ? plain.len - at : PAYLOAD_CHUNK;
        last = at + len == plain.len;
        rc = payload_chunk(p, BYTES(len > 0 ? plain.p + at : NULL, len), last, chunk);
        if (rc == 0)
            buf_put(ret_sealed, BYTES(chunk, len + PAYLOAD_TAG));
        at += len;
    }
    payload_free(p);
    free(chunk);
    return rc == 0 && !buf_ok(ret_sealed) ? ERR_TOO_LONG : rc;
}

/* The length of the plaintext, if a payload can be `sealed_len` long at all. */
static inline int whole_payload_plain_len(size_t sealed_len, size_t *ret_len)
{
    const size_t whole = PAYLOAD_CHUNK + PAYLOAD_TAG;
    size_t full = sealed_len / whole, rest = sealed_len % whole;
    if (rest != 0 && rest < PAYLOAD_TAG)
        return ERR_PAYLOAD;
    if (sealed_len == 0 || (rest == PAYLOAD_TAG && full > 0))
        return ERR_PAYLOAD; /* only an empty payload has an empty chunk */
    *ret_len = full * PAYLOAD_CHUNK + (rest != 0 ? rest - PAYLOAD_TAG : 0);
    return 0;
}

static inline int payload_open(const struct secret *key, struct bytes aad, struct bytes sealed,
                               struct secret **ret_plain)
{
    size_t plain_len = 0;
    TRY(whole_payload_plain_len(sealed.len, &plain_len));
    struct secret *plain = NULL;
    struct payload *p = NULL;
    TRY(secret_new(plain_len, &plain));
    int rc = payload_new(key, aad, false, &p);
    struct cursor c = {sealed};
    for (size_t at = 0; rc == 0 && c.left.len > 0; at += PAYLOAD_CHUNK) {
        struct bytes chunk;
        size_t whole = PAYLOAD_CHUNK + PAYLOAD_TAG;
        rc = cursor_take(&c, c.left.len < whole ? c.left.len : whole, &chunk);
        if (rc == 0)
            rc = payload_chunk(p, chunk, c.left.len == 0, secret_write(plain) + at);
    }
    payload_free(p);
    if (rc != 0) {
        secret_free(plain);
        return rc;
    }
    *ret_plain = plain;
    return 0;
}

#endif
