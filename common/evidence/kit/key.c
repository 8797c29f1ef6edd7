/* key: reads keys with OpenSSL, and tries the trusted ones. */
#include "common/evidence/kit/key.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "common/base/word_list.h"
#include "common/crypto/hash.h"
#include "common/evidence/kit/field.h"
#include <openssl/core_names.h>
#include <openssl/pem.h>
#include <string.h>

/* Published test keys, identified by the first 16 bytes of their x coordinate. */
static const char *const published[] = {
    "212867c52e2b9508b0a420a90560f394", /* Trusted Firmware-A: the CCA platform key */
    "79eba90e8bf450a6751576ad4599b07a", /* Trusted Firmware-M: the initial attestation key */
    "4e5e22099e3bceb45b446d1355fd1dc3", /* tf-m-tools: the key of its test tokens */
    "30a0424cd21c2944838a2d75c92b37e7", /* RFC 7517, appendix A.2 */
    "bac5b11cad8f99f9c72b05cf4b9e26d2", /* Veraison: signs results unless another is configured */
};

static EVP_PKEY *from_der(struct bytes der)
{
    return d2i_PUBKEY(NULL, &der.p, (long)der.len);
}

EVP_PKEY *key_read(struct bytes spki)
{
    if (spki.len == 0)
        return NULL;
    if (spki.p[0] == 0x30)
        return from_der(spki);

    char no_password[] = ""; /* or OpenSSL might ask for one at the terminal */
    BIO *in = BIO_new_mem_buf(spki.p, (int)spki.len);
    uint8_t *der = NULL;
    long len = 0;
    EVP_PKEY *key = NULL;
    if (in != NULL && PEM_bytes_read_bio(&der, &len, NULL, PEM_STRING_PUBLIC, in, NULL, no_password) == 1)
        key = from_der(BYTES(der, (size_t)len));

    OPENSSL_free(der);
    BIO_free(in);
    return key;
}

static void release(void *key)
{
    EVP_PKEY_free(key);
}

EVP_PKEY *key_own(struct verification *q, EVP_PKEY *key)
{
    return verification_own(q, key, release);
}

struct bytes key_spki(struct verification *q, EVP_PKEY *key)
{
    int len = key != NULL ? i2d_PUBKEY(key, NULL) : 0;
    uint8_t *der = len > 0 ? verification_alloc(q, (size_t)len) : NULL;
    if (der == NULL || i2d_PUBKEY(key, &(uint8_t *){der}) != len)
        return BYTES_NONE;
    return BYTES(der, (size_t)len);
}

bool key_is_published(EVP_PKEY *key)
{
    if (key_ec_len(key) == 0)
        return false;

    /* A key that cannot be compared counts as published, so that an error does not admit a test key. */
    uint8_t point[1 + 2 * KEY_COORDINATE_MAX];
    if (EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_PUB_KEY, point, sizeof(point), NULL) != 1)
        return true;

    return word_list_has(published, COUNT_OF(published), hex_text(BYTES(point + 1, 16)).text);
}

int key_verify_anchored(struct verification *q, const char *alg, struct bytes data, struct bytes signature)
{
    TRY(REQUIRE(q, TRUST, q->anchors->key_count > 0, "no trusted key is configured to verify it"));
    for (size_t i = 0; i < q->anchors->key_count; i++) {
        struct bytes spki = q->anchors->keys[i];
        EVP_PKEY *key = key_own(q, key_read(spki));
        if (!key_verify(key, alg, data, signature))
            continue;

        struct buf text;
        buf_init(&text, 2 * spki.len);
        buf_base64(&text, spki);
        field_text(q, q->claims.fields, "signer", verification_take_buf(q, &text));

        verification_caveat(q, key_is_published(key), &caveat_test_key);
        verification_pass(q, CHECK_SIGNATURE);
        return 0;
    }
    return REFUSE(q, SIGNATURE, "none of the trusted keys has signed it with %s", alg);
}

struct bytes key_digest(struct verification *q, const EVP_MD *md, struct bytes data)
{
    unsigned len = 0;
    uint8_t *digest = verification_alloc(q, EVP_MAX_MD_SIZE);
    q->is_out_of_memory |= digest == NULL || EVP_Digest(data.p, data.len, digest, &len, md, NULL) != 1;
    return BYTES(digest, len);
}
