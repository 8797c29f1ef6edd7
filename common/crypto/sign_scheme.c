/* sign_scheme: checks the inputs of each scheme, and verifies signatures with OpenSSL. */
#include "common/crypto/sign_scheme.h"
#include "common/base/macros.h"
#include "common/crypto/curve.h"
#include "common/crypto/ec.h"
#include <openssl/err.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <string.h>

static const struct hash {
    size_t len;
    uint8_t oid_end; /* the last byte of its OID */
    const EVP_MD *(*md)(void);
} hashes[] = {{32, 1, EVP_sha256}, {48, 2, EVP_sha384}, {64, 3, EVP_sha512}};

static const struct hash *hash_with_len(size_t len)
{
    for (size_t i = 0; i < COUNT_OF(hashes); i++)
        if (hashes[i].len == len)
            return &hashes[i];
    return NULL;
}

enum sign_scheme sign_scheme_default(enum key_type type)
{
    switch (type) {
    case KEY_TYPE_P256:
        return SIGN_SCHEME_P256;
    case KEY_TYPE_P384:
        return SIGN_SCHEME_P384;
    case KEY_TYPE_ED25519:
        return SIGN_SCHEME_EDDSA;
    default:
        return SIGN_SCHEME_PKCS1;
    }
}

bool sign_scheme_fits(enum sign_scheme scheme, enum key_type type)
{
    return scheme == SIGN_SCHEME_PSS ? key_type_is_rsa(type) : scheme == sign_scheme_default(type);
}

bool sign_scheme_takes(enum sign_scheme scheme, size_t data_len)
{
    if (scheme == SIGN_SCHEME_EDDSA)
        return data_len >= 1 && data_len <= SIGN_MESSAGE_MAX;
    return scheme == SIGN_SCHEME_P256 ? data_len == hashes[0].len : hash_with_len(data_len) != NULL;
}

/* RFC 8017 §9.2, note 1 */
size_t sign_scheme_digest_info(struct bytes digest, uint8_t ret[SIGN_DIGEST_INFO_MAX])
{
    enum { TOTAL_LEN_AT = 1, OID_END_AT = 14, DIGEST_LEN_AT = 18 };
    static const uint8_t prefix[] = {0x30, 0,    0x30, 0x0d, 0x06, 0x09, 0x60, 0x86, 0x48, 0x01,
                                     0x65, 0x03, 0x04, 0x02, 0,    0x05, 0x00, 0x04, 0};
    const struct hash *hash = hash_with_len(digest.len);
    if (hash == NULL)
        return 0;

    memcpy(ret, prefix, sizeof(prefix));
    ret[TOTAL_LEN_AT] = (uint8_t)(sizeof(prefix) - 2 + digest.len);
    ret[OID_END_AT] = hash->oid_end;
    ret[DIGEST_LEN_AT] = (uint8_t)digest.len;
    memcpy(ret + sizeof(prefix), digest.p, digest.len);
    return sizeof(prefix) + digest.len;
}

size_t sign_scheme_ecdsa_der(struct bytes signature, uint8_t ret[SIGN_DER_MAX])
{
    if (signature.len > key_type_signature_len(KEY_TYPE_P384))
        return 0;

    const int half = (int)(signature.len / 2);
    ECDSA_SIG *pair = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(signature.p, half, NULL), *s = BN_bin2bn(signature.p + half, half, NULL);
    int len = 0;
    if (pair != NULL && ECDSA_SIG_set0(pair, r, s) == 1) {
        r = s = NULL; /* the pair owns them now */
        len = i2d_ECDSA_SIG(pair, &ret);
    }

    BN_free(r);
    BN_free(s);
    ECDSA_SIG_free(pair);
    return len > 0 ? (size_t)len : 0;
}

static EVP_PKEY *pkey_new(enum key_type type, const uint8_t *public)
{
    uint8_t spki[KEY_TYPE_SPKI_MAX];
    const uint8_t *at = spki;
    if (!key_type_is_rsa(type))
        return curve_key(BYTES(public, key_type_public_len(type)));
    size_t len = key_type_to_spki(type, public, spki);
    return d2i_PUBKEY(NULL, &at, (long)len);
}

static bool set_padding(EVP_PKEY_CTX *ctx, enum sign_scheme scheme, const EVP_MD *md)
{
    if (scheme == SIGN_SCHEME_PKCS1)
        return EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_PADDING) > 0 && EVP_PKEY_CTX_set_signature_md(ctx, md) > 0;
    return EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_PSS_PADDING) > 0 && EVP_PKEY_CTX_set_signature_md(ctx, md) > 0 &&
           EVP_PKEY_CTX_set_rsa_mgf1_md(ctx, md) > 0 &&
           EVP_PKEY_CTX_set_rsa_pss_saltlen(ctx, RSA_PSS_SALTLEN_DIGEST) > 0;
}

int sign_scheme_verify(enum sign_scheme scheme, enum key_type type, const uint8_t *public, struct bytes data,
                       struct bytes signature)
{
    uint8_t der[SIGN_DER_MAX];
    if (!sign_scheme_fits(scheme, type) || !sign_scheme_takes(scheme, data.len) ||
        signature.len != key_type_signature_len(type))
        return ERR_SIGNATURE;
    if (scheme == SIGN_SCHEME_EDDSA)
        return ed25519_verify(public, data, signature);

    if (!key_type_is_rsa(type))
        signature = BYTES(der, sign_scheme_ecdsa_der(signature, der));
    const struct hash *hash = hash_with_len(data.len);
    EVP_PKEY *key = pkey_new(type, public);
    EVP_PKEY_CTX *ctx = key != NULL ? EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL) : NULL;
    bool is_ready = signature.len > 0 && hash != NULL && ctx != NULL && EVP_PKEY_verify_init(ctx) == 1 &&
                    (!key_type_is_rsa(type) || set_padding(ctx, scheme, hash->md()));

    int rc = is_ready ? 0 : ERR_NOMEM;
    if (rc == 0 && EVP_PKEY_verify(ctx, signature.p, signature.len, data.p, data.len) != 1)
        rc = ERR_SIGNATURE;

    ERR_clear_error();
    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(key);
    return rc;
}

int ec_verify(const uint8_t point[EC_POINT_LEN], const uint8_t digest[32], const uint8_t sig[EC_SIGNATURE_LEN])
{
    TRY(ec_point_check(BYTES(point, EC_POINT_LEN)));
    return sign_scheme_verify(SIGN_SCHEME_P256, KEY_TYPE_P256, point, BYTES(digest, 32), BYTES(sig, EC_SIGNATURE_LEN));
}
