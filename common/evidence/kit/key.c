/* key: wraps OpenSSL's keys and signature verification. */
#include "common/evidence/kit/key.h"
#include "common/base/macros.h"
#include "common/base/word_list.h"
#include "common/crypto/curve.h"
#include "common/crypto/hash.h"
#include "common/evidence/kit/field.h"
#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <string.h>

#define COORDINATE_MAX 66
#define EXPONENT_LEN 4
#define MODULUS_MAX 512

static const struct curve {
    const char *group, *alg;
    size_t len;
    const EVP_MD *(*md)(void);
} curves[] = {
    {"prime256v1", "ES256", 32, EVP_sha256},
    {"secp384r1", "ES384", 48, EVP_sha384},
    {"secp521r1", "ES512", COORDINATE_MAX, EVP_sha512},
};
#define CURVE_COUNT COUNT_OF(curves)

/* Published test keys, identified by the first 16 bytes of their x coordinate. */
static const char *const published[] = {
    "212867c52e2b9508b0a420a90560f394", /* Trusted Firmware-A: the CCA platform key */
    "79eba90e8bf450a6751576ad4599b07a", /* Trusted Firmware-M: the initial attestation key */
    "4e5e22099e3bceb45b446d1355fd1dc3", /* tf-m-tools: the key of its test tokens */
    "30a0424cd21c2944838a2d75c92b37e7", /* RFC 7517, appendix A.2 */
    "bac5b11cad8f99f9c72b05cf4b9e26d2", /* Veraison: signs results unless another is configured */
};

static EVP_PKEY *from_params(const char *type, OSSL_PARAM_BLD *build)
{
    EVP_PKEY *key = NULL;
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(build);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    if (params != NULL && ctx != NULL && EVP_PKEY_fromdata_init(ctx) == 1)
        (void)EVP_PKEY_fromdata(ctx, &key, EVP_PKEY_PUBLIC_KEY, params);

    EVP_PKEY_CTX_free(ctx);
    OSSL_PARAM_free(params);
    return key;
}

EVP_PKEY *key_ec(struct bytes x, struct bytes y)
{
    if (x.len == 0 || x.len > COORDINATE_MAX || x.len != y.len)
        return NULL;

    uint8_t point[1 + 2 * COORDINATE_MAX] = {0x04};
    memcpy(point + 1, x.p, x.len);
    memcpy(point + 1 + x.len, y.p, y.len);
    return curve_key(BYTES(point, 1 + 2 * x.len));
}

EVP_PKEY *key_rsa(struct bytes n, struct bytes e)
{
    if (n.len < 256 || n.len > MODULUS_MAX || n.p[0] == 0 || e.len == 0 || e.len > EXPONENT_LEN)
        return NULL;

    BIGNUM *modulus = BN_bin2bn(n.p, (int)n.len, NULL);
    BIGNUM *exponent = BN_bin2bn(e.p, (int)e.len, NULL);
    OSSL_PARAM_BLD *b = OSSL_PARAM_BLD_new();

    /* With the exponent 1, anybody could make a valid signature. No RSA key has an even one. */
    bool is_sound = modulus != NULL && exponent != NULL && BN_is_odd(exponent) && !BN_is_one(exponent);
    EVP_PKEY *key = NULL;
    if (b != NULL && is_sound && OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_N, modulus) == 1 &&
        OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_E, exponent) == 1)
        key = from_params("RSA", b);

    OSSL_PARAM_BLD_free(b);
    BN_free(modulus);
    BN_free(exponent);
    return key;
}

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

static const struct curve *curve_of(const EVP_PKEY *key)
{
    char group[32];
    if (key == NULL || EVP_PKEY_get_group_name(key, group, sizeof(group), NULL) != 1)
        return NULL;
    for (size_t i = 0; i < CURVE_COUNT; i++)
        if (str_equal(curves[i].group, group))
            return &curves[i];
    return NULL;
}

size_t key_ec_len(const EVP_PKEY *key)
{
    const struct curve *c = curve_of(key);
    return c != NULL ? c->len : 0;
}

bool key_is_published(EVP_PKEY *key)
{
    if (curve_of(key) == NULL)
        return false;

    /* A key that cannot be compared counts as published, so that an error does not admit a test key. */
    uint8_t point[1 + 2 * COORDINATE_MAX];
    if (EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_PUB_KEY, point, sizeof(point), NULL) != 1)
        return true;

    char x[2 * 16 + 1];
    hex_encode(BYTES(point + 1, 16), x);
    return word_list_has(published, COUNT_OF(published), x);
}

static bool verify(EVP_PKEY *key, const EVP_MD *md, bool is_pss, struct bytes data, struct bytes signature)
{
    EVP_PKEY_CTX *how = NULL;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool ok = ctx != NULL && EVP_DigestVerifyInit(ctx, &how, md, NULL, key) == 1;
    if (ok && is_pss) /* TPMs differ in the length of their salt */
        ok = EVP_PKEY_CTX_set_rsa_padding(how, RSA_PKCS1_PSS_PADDING) == 1 &&
             EVP_PKEY_CTX_set_rsa_pss_saltlen(how, RSA_PSS_SALTLEN_AUTO) == 1;
    ok = ok && EVP_DigestVerify(ctx, signature.p, signature.len, data.p, data.len) == 1;

    EVP_MD_CTX_free(ctx);
    return ok;
}

bool key_verify_ecdsa(EVP_PKEY *key, const EVP_MD *md, struct bytes data, struct bytes r, struct bytes s)
{
    if (curve_of(key) == NULL)
        return false;

    /* OpenSSL takes r and s as DER. */
    uint8_t *der = NULL;
    int len = 0;
    ECDSA_SIG *both = ECDSA_SIG_new();
    BIGNUM *big_r = BN_bin2bn(r.p, (int)r.len, NULL), *big_s = BN_bin2bn(s.p, (int)s.len, NULL);
    if (both != NULL && ECDSA_SIG_set0(both, big_r, big_s) == 1) {
        big_r = big_s = NULL; /* both owns them */
        len = i2d_ECDSA_SIG(both, &der);
    }
    bool ok = len > 0 && verify(key, md, false, data, BYTES(der, (size_t)len));

    BN_free(big_r);
    BN_free(big_s);
    ECDSA_SIG_free(both);
    OPENSSL_free(der);
    return ok;
}

bool key_verify_rsa(EVP_PKEY *key, const EVP_MD *md, bool is_pss, struct bytes data, struct bytes signature)
{
    return key != NULL && EVP_PKEY_is_a(key, "RSA") && EVP_PKEY_get_size(key) >= 256 &&
           verify(key, md, is_pss, data, signature);
}

bool key_verify(EVP_PKEY *key, const char *alg, struct bytes data, struct bytes signature)
{
    if (str_equal(alg, "EdDSA"))
        return key != NULL && EVP_PKEY_is_a(key, "ED25519") && verify(key, NULL, false, data, signature);

    const struct curve *c = curve_of(key);
    if (c == NULL || !str_equal(c->alg, alg) || signature.len != 2 * c->len)
        return false;
    return key_verify_ecdsa(key, c->md(), data, field_at(signature, 0, c->len), field_at(signature, c->len, c->len));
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
