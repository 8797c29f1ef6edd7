/* fixed_keys: creates keys from given bytes, for test vectors and reproducible runs. */
#ifndef ENFILADE_TESTS_FIXED_KEYS_H
#define ENFILADE_TESTS_FIXED_KEYS_H

#include "common/crypto/curve.h"
#include "common/crypto/ec.h"
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>

#define FIXED_KEY_LEN 32

static inline int ed25519_key_from_seed(const struct secret *seed, struct ed25519_key **ret_key)
{
    if (secret_len(seed) != FIXED_KEY_LEN)
        return ERR_FORMAT;
    EVP_PKEY *pkey = EVP_PKEY_new_raw_private_key_ex(NULL, "ED25519", NULL, secret_borrow(seed).p, FIXED_KEY_LEN);
    return pkey != NULL ? ed25519_key_adopt(pkey, ret_key) : ERR_INTERNAL;
}

static inline EVP_PKEY *fixed_pkey(const EC_GROUP *group, const BIGNUM *scalar)
{
    uint8_t point[EC_POINT_LEN];
    EVP_PKEY *pkey = NULL;
    OSSL_PARAM *params = NULL;
    EC_POINT *q = EC_POINT_new(group);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, CURVE_ALGORITHM, NULL);
    OSSL_PARAM_BLD *bld = OSSL_PARAM_BLD_new();
    if (q != NULL && ctx != NULL && bld != NULL && EC_POINT_mul(group, q, scalar, NULL, NULL, NULL) == 1 &&
        EC_POINT_point2oct(group, q, POINT_CONVERSION_UNCOMPRESSED, point, sizeof(point), NULL) == sizeof(point) &&
        OSSL_PARAM_BLD_push_utf8_string(bld, OSSL_PKEY_PARAM_GROUP_NAME, "P-256", 0) &&
        OSSL_PARAM_BLD_push_octet_string(bld, OSSL_PKEY_PARAM_PUB_KEY, point, sizeof(point)) &&
        OSSL_PARAM_BLD_push_BN(bld, OSSL_PKEY_PARAM_PRIV_KEY, scalar))
        params = OSSL_PARAM_BLD_to_param(bld);
    if (params != NULL && EVP_PKEY_fromdata_init(ctx) == 1)
        (void)EVP_PKEY_fromdata(ctx, &pkey, EVP_PKEY_KEYPAIR, params);
    OSSL_PARAM_free(params);
    OSSL_PARAM_BLD_free(bld);
    EVP_PKEY_CTX_free(ctx);
    EC_POINT_free(q);
    return pkey;
}

/* Returns ERR_FORMAT unless the scalar has 32 bytes, is not zero and is less than the order of P-256. */
static inline int ec_key_from_scalar(const struct secret *scalar, struct ec_key **ret_key)
{
    if (secret_len(scalar) != FIXED_KEY_LEN)
        return ERR_FORMAT;
    EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
    BIGNUM *bn = BN_secure_new();
    int rc =
        group != NULL && bn != NULL && BN_bin2bn(secret_borrow(scalar).p, FIXED_KEY_LEN, bn) != NULL ? 0 : ERR_NOMEM;
    if (rc == 0 && (BN_is_zero(bn) || BN_cmp(bn, EC_GROUP_get0_order(group)) >= 0))
        rc = ERR_FORMAT;
    if (rc == 0) {
        EVP_PKEY *pkey = fixed_pkey(group, bn);
        rc = pkey != NULL ? ec_key_adopt(pkey, ret_key) : ERR_INTERNAL;
    }
    BN_clear_free(bn);
    EC_GROUP_free(group);
    return rc;
}

#endif
