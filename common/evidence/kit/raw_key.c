/* raw_key: wraps OpenSSL's keys and signature verification. */
#include "common/evidence/kit/raw_key.h"
#include "common/base/macros.h"
#include "common/crypto/curve.h"
#include "common/crypto/openssl_cleanup.h"
#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <string.h>

#define EXPONENT_LEN 4
#define MODULUS_MAX 512

static const struct curve {
    const char *group, *alg;
    size_t len;
    const EVP_MD *(*md)(void);
} curves[] = {
    {"prime256v1", "ES256", 32, EVP_sha256},
    {"secp384r1", "ES384", 48, EVP_sha384},
    {"secp521r1", "ES512", KEY_COORDINATE_MAX, EVP_sha512},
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
    if (x.len == 0 || x.len > KEY_COORDINATE_MAX || x.len != y.len)
        return NULL;

    uint8_t point[1 + 2 * KEY_COORDINATE_MAX] = {0x04};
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

static const struct curve *curve_of(const EVP_PKEY *key)
{
    char group[32];
    if (key == NULL || EVP_PKEY_get_group_name(key, group, sizeof(group), NULL) != 1)
        return NULL;
    for (size_t i = 0; i < COUNT_OF(curves); i++)
        if (str_equal(curves[i].group, group))
            return &curves[i];
    return NULL;
}

size_t key_ec_len(const EVP_PKEY *key)
{
    const struct curve *c = curve_of(key);
    return c != NULL ? c->len : 0;
}

static bool verify(EVP_PKEY *key, const EVP_MD *md, bool is_pss, struct bytes data, struct bytes signature)
{
    EVP_PKEY_CTX *how = NULL;
    CLEANUP_POINTER(EVP_MD_CTX_free) EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool ok = ctx != NULL && EVP_DigestVerifyInit(ctx, &how, md, NULL, key) == 1;
    if (ok && is_pss) /* TPMs differ in the length of their salt */
        ok = EVP_PKEY_CTX_set_rsa_padding(how, RSA_PKCS1_PSS_PADDING) == 1 &&
             EVP_PKEY_CTX_set_rsa_pss_saltlen(how, RSA_PSS_SALTLEN_AUTO) == 1;
    return ok && EVP_DigestVerify(ctx, signature.p, signature.len, data.p, data.len) == 1;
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
    return key_verify_ecdsa(key, c->md(), data, BYTES(signature.p, c->len), BYTES(signature.p + c->len, c->len));
}
