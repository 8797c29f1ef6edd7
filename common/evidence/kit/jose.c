/* jose: combines Jansson with the strict decoders of common/base. */
#include "common/evidence/kit/jose.h"
#include "common/base/base64url.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include <stdio.h>
#include <string.h>

static void release(void *json)
{
    json_decref(json);
}

json_t *jose_parse(struct verification *q, struct bytes text)
{
    json_t *json = json_loadb((const char *)text.p, text.len, JSON_REJECT_DUPLICATES, NULL);
    return verification_own(q, json, release);
}

json_t *jose_slice(struct verification *q, struct bytes text, const char *key, struct bytes *ret_text)
{
    char quoted[64];
    (void)snprintf(quoted, sizeof(quoted), "\"%s\"", key);
    const uint8_t *found = bytes_find(text, quoted);
    if (found == NULL)
        return NULL;

    size_t at = (size_t)(found - text.p) + strlen(quoted);
    while (at < text.len && memchr(": \t\r\n", text.p[at], 5) != NULL)
        at++;

    const size_t flags = JSON_REJECT_DUPLICATES | JSON_DISABLE_EOF_CHECK | JSON_DECODE_ANY;
    json_error_t end;
    json_t *json = json_loadb((const char *)text.p + at, text.len - at, flags, &end);
    if (json != NULL)
        *ret_text = field_at(text, at, (size_t)end.position);
    return verification_own(q, json, release);
}

const char *jose_text(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text != NULL ? text : "";
}

struct bytes jose_base64url(struct verification *q, struct bytes text)
{
    CLEANUP(buf_done) struct buf decoded;
    buf_init(&decoded, text.len);
    if (!base64url_decode(text, &decoded)) {
        q->is_out_of_memory |= !buf_ok(&decoded);
        return BYTES_NONE;
    }

    return verification_take_buf(q, &decoded);
}

struct bytes jose_hex(struct verification *q, const char *text)
{
    size_t len = strlen(text) / 2;
    uint8_t *data = verification_alloc(q, len);
    if (data == NULL || OPENSSL_hexstr2buf_ex(data, len, &len, text, '\0') != 1)
        return BYTES_NONE;
    return BYTES(data, len);
}

static struct bytes number(struct verification *q, const json_t *jwk, const char *key)
{
    return jose_base64url(q, bytes_str(jose_text(jwk, key)));
}

EVP_PKEY *jose_key(struct verification *q, const json_t *jwk)
{
    if (str_equal(jose_text(jwk, "kty"), "RSA"))
        return key_own(q, key_rsa(number(q, jwk, "n"), number(q, jwk, "e")));
    if (str_equal(jose_text(jwk, "kty"), "EC"))
        return key_own(q, key_ec(number(q, jwk, "x"), number(q, jwk, "y")));
    return NULL;
}
