/* token_pkey: an OpenSSL EC_KEY whose signatures are computed by the token. */
#define OPENSSL_SUPPRESS_DEPRECATED /* the replacement for EC_KEY_METHOD would be a complete provider */
#include "node/tokend/token_pkey.h"
#include "common/base/log.h"
#include <openssl/ec.h>
#include <openssl/evp.h>

#define SCALAR_LEN 32
#define APPLICATION_DATA 0 /* the index of ex_data that OpenSSL leaves to programs */

static ECDSA_SIG *sign(const unsigned char *hash, int len, const BIGNUM *kinv, const BIGNUM *rp, EC_KEY *key)
{
    uint8_t raw[2 * SCALAR_LEN];
    struct err err = {0};
    (void)kinv;
    (void)rp;

    if (vault_sign(EC_KEY_get_ex_data(key, APPLICATION_DATA), KEY_IDENTITY, BYTES(hash, (size_t)len), raw, &err) != 0) {
        log_error("key identity: %s", err.text); /* OpenSSL cannot pass the message to the caller */
        return NULL;
    }

    ECDSA_SIG *sig = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(raw, SCALAR_LEN, NULL), *s = BN_bin2bn(raw + SCALAR_LEN, SCALAR_LEN, NULL);
    if (sig != NULL && ECDSA_SIG_set0(sig, r, s) == 1)
        return sig;

    ECDSA_SIG_free(sig);
    BN_free(r);
    BN_free(s);
    return NULL;
}

static const EC_KEY_METHOD *method(void)
{
    static EC_KEY_METHOD *created;
    int (*encode)(int, const unsigned char *, int, unsigned char *, unsigned *, const BIGNUM *, const BIGNUM *,
                  EC_KEY *) = NULL;
    if (created == NULL)
        created = EC_KEY_METHOD_new(EC_KEY_OpenSSL());
    if (created != NULL) {
        EC_KEY_METHOD_get_sign(created, &encode, NULL, NULL);
        EC_KEY_METHOD_set_sign(created, encode, NULL, sign);
    }
    return created;
}

int token_pkey_new(struct vault *v, const uint8_t *public, void **ret_pkey, struct err *err)
{
    EC_KEY *key = EC_KEY_new_by_curve_name(NID_X9_62_prime256v1);
    EVP_PKEY *pkey = EVP_PKEY_new();
    bool good = key != NULL && pkey != NULL && method() != NULL && EC_KEY_set_method(key, method()) == 1;
    if (good && public != NULL)
        good = EC_KEY_oct2key(key, public, EC_POINT_LEN, NULL) == 1;
    if (good)
        good = EC_KEY_set_ex_data(key, APPLICATION_DATA, v) == 1 && EVP_PKEY_set1_EC_KEY(pkey, key) == 1;
    EC_KEY_free(key);

    if (!good) {
        EVP_PKEY_free(pkey);
        return err_set(err, ERR_NOMEM, "key identity: out of memory");
    }
    *ret_pkey = pkey;
    return 0;
}
