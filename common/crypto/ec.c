/* ec: P-256 key agreement and its points, in software.
 *
 * Private scalars live in BIGNUMs of the secure heap: OpenSSL allocates them there in key generation. */
#include "common/crypto/ec.h"
#include "common/base/abort_unless.h"
#include "common/crypto/curve.h"
#include "common/crypto/hash.h"
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <string.h>

#define SCALAR_LEN 32

struct ec_key {
    EVP_PKEY *pkey;
    uint8_t point[EC_POINT_LEN];
};

static EC_GROUP *group; /* made once, only read afterwards */
static pthread_once_t made = PTHREAD_ONCE_INIT;

static void make_group(void)
{
    group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
    ABORT_UNLESS(group != NULL);
}

static const EC_GROUP *curve(void)
{
    int once = pthread_once(&made, make_group);
    ABORT_UNLESS(once == 0);
    return group;
}

/* Cofactor 1: a point on the curve that is not infinity has the right order. */
int ec_point_check(struct bytes point)
{
    if (point.len != EC_POINT_LEN || point.p[0] != POINT_CONVERSION_UNCOMPRESSED)
        return ERR_FORMAT;
    EC_POINT *q = EC_POINT_new(curve());
    if (q == NULL)
        return ERR_NOMEM;
    bool good =
        EC_POINT_oct2point(curve(), q, point.p, point.len, NULL) == 1 && EC_POINT_is_at_infinity(curve(), q) == 0;
    EC_POINT_free(q);
    return good ? 0 : ERR_FORMAT;
}

int ec_point_from_x(const uint8_t x[32], uint8_t ret_point[EC_POINT_LEN])
{
    uint8_t compressed[1 + SCALAR_LEN] = {POINT_CONVERSION_COMPRESSED};
    EC_POINT *q = EC_POINT_new(curve());
    if (q == NULL)
        return ERR_NOMEM;
    memcpy(compressed + 1, x, SCALAR_LEN);
    bool good =
        EC_POINT_oct2point(curve(), q, compressed, sizeof(compressed), NULL) == 1 &&
        EC_POINT_point2oct(curve(), q, POINT_CONVERSION_UNCOMPRESSED, ret_point, EC_POINT_LEN, NULL) == EC_POINT_LEN;
    EC_POINT_free(q);
    ERR_clear_error();
    return good ? 0 : ERR_FORMAT;
}

void *ec_pkey_new(void)
{
    EVP_PKEY *pkey = NULL;
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, CURVE_ALGORITHM, NULL);
    if (ctx != NULL && EVP_PKEY_keygen_init(ctx) == 1 && EVP_PKEY_CTX_set_group_name(ctx, "P-256") == 1)
        (void)EVP_PKEY_generate(ctx, &pkey);
    EVP_PKEY_CTX_free(ctx);
    return pkey;
}

int ec_key_adopt(void *pkey, struct ec_key **ret_key)
{
    struct ec_key *key = OPENSSL_zalloc(sizeof(*key));
    size_t len = 0;
    if (key == NULL) {
        EVP_PKEY_free(pkey);
        return ERR_NOMEM;
    }
    key->pkey = pkey;
    if (EVP_PKEY_get_octet_string_param(pkey, OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY, key->point, EC_POINT_LEN, &len) !=
            1 ||
        len != EC_POINT_LEN || key->point[0] != POINT_CONVERSION_UNCOMPRESSED) {
        ec_key_free(key);
        return ERR_INTERNAL;
    }
    *ret_key = key;
    return 0;
}

int ec_key_new(struct ec_key **ret_key)
{
    EVP_PKEY *pkey = ec_pkey_new();
    return pkey != NULL ? ec_key_adopt(pkey, ret_key) : ERR_INTERNAL;
}

void ec_key_free(struct ec_key *key)
{
    if (key == NULL)
        return;
    EVP_PKEY_free(key->pkey);
    OPENSSL_free(key);
}

void ec_key_point(const struct ec_key *key, uint8_t ret_point[EC_POINT_LEN])
{
    memcpy(ret_point, key->point, EC_POINT_LEN);
}

/* The peer's point was checked, so OpenSSL's own, costlier check is left out. */
int ec_ecdh(const struct ec_key *key, struct bytes point, struct secret **ret_z)
{
    TRY(ec_point_check(point));
    EVP_PKEY *peer = curve_key(point);
    if (peer == NULL)
        return ERR_INTERNAL;
    struct secret *z = NULL;
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_pkey(NULL, key->pkey, NULL);
    size_t len = SCALAR_LEN;
    int rc = ctx != NULL ? secret_new(SCALAR_LEN, &z) : ERR_NOMEM;
    if (rc == 0 && (EVP_PKEY_derive_init(ctx) != 1 || EVP_PKEY_derive_set_peer_ex(ctx, peer, 0) != 1 ||
                    EVP_PKEY_derive(ctx, secret_write(z), &len) != 1 || len != SCALAR_LEN))
        rc = ERR_INTERNAL;
    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(peer);
    if (rc != 0) {
        secret_free(z);
        return rc;
    }
    *ret_z = z;
    return 0;
}

/* Returns its length, or 0 without memory. */
static size_t ec_signature_der(const uint8_t sig[EC_SIGNATURE_LEN], uint8_t ret[EC_SIGNATURE_DER_MAX])
{
    const int half = EC_SIGNATURE_LEN / 2;
    ECDSA_SIG *pair = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(sig, half, NULL), *s = BN_bin2bn(sig + half, half, NULL);
    int len = 0;
    if (pair != NULL && ECDSA_SIG_set0(pair, r, s) == 1) {
        r = s = NULL;
        len = i2d_ECDSA_SIG(pair, &ret);
    }
    BN_free(r);
    BN_free(s);
    ECDSA_SIG_free(pair);
    return len > 0 ? (size_t)len : 0;
}

int ec_verify(const uint8_t point[EC_POINT_LEN], const uint8_t digest[32], const uint8_t sig[EC_SIGNATURE_LEN])
{
    uint8_t der[EC_SIGNATURE_DER_MAX];
    size_t len = ec_signature_der(sig, der);
    TRY(ec_point_check(BYTES(point, EC_POINT_LEN)));
    EVP_PKEY *key = curve_key(BYTES(point, EC_POINT_LEN));
    if (key == NULL)
        return ERR_INTERNAL;
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL);
    int rc = len > 0 && ctx != NULL && EVP_PKEY_verify_init(ctx) == 1 ? 0 : ERR_NOMEM;
    if (rc == 0 && EVP_PKEY_verify(ctx, der, len, digest, 32) != 1)
        rc = ERR_SIGNATURE;
    ERR_clear_error();
    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(key);
    return rc;
}

/* SEQUENCE { SEQUENCE { OID id-ecPublicKey, OID prime256v1 }, BIT STRING (0 unused bits) }: RFC 5480. */
void ec_point_spki(const uint8_t point[EC_POINT_LEN], uint8_t ret_spki[EC_SPKI_LEN])
{
    static const uint8_t head[EC_SPKI_LEN - EC_POINT_LEN] = {
        0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01,
        0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00,
    };
    memcpy(ret_spki, head, sizeof(head));
    memcpy(ret_spki + sizeof(head), point, EC_POINT_LEN);
}

void ec_point_spki_hash(const uint8_t point[EC_POINT_LEN], uint8_t ret_hash[32])
{
    uint8_t spki[EC_SPKI_LEN];
    ec_point_spki(point, spki);
    sha256(BYTES_OF(spki), ret_hash);
}
