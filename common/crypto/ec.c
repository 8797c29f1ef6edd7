/* ec: P-256 key agreement and its points, in software.
 *
 * Private scalars live in BIGNUMs of the secure heap: OpenSSL allocates them there in key generation. */
#include "common/crypto/ec.h"
#include "common/base/abort_unless.h"
#include "common/crypto/curve.h"
#include "common/crypto/hash.h"
#include "common/crypto/key_type.h"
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

void ec_point_spki(const uint8_t point[EC_POINT_LEN], uint8_t ret_spki[EC_SPKI_LEN])
{
    uint8_t spki[KEY_TYPE_SPKI_MAX];
    (void)key_type_to_spki(KEY_TYPE_P256, point, spki);
    memcpy(ret_spki, spki, EC_SPKI_LEN);
}

void ec_point_spki_hash(const uint8_t point[EC_POINT_LEN], uint8_t ret_hash[32])
{
    uint8_t spki[EC_SPKI_LEN];
    ec_point_spki(point, spki);
    sha256(BYTES_OF(spki), ret_hash);
}
