/* curve: each key is a copy of a blank one, with the point put in.
 *
 * To make a key from its curve's name OpenSSL works out the curve's constants anew, which costs half a signature's
 * verification. A copy takes them along. OpenSSL decodes no point that is off the curve, and these curves have no small
 * subgroups. */
#include "common/crypto/curve.h"
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <stdatomic.h>

#define UNCOMPRESSED 0x04

static struct curve {
    char name[8];
    size_t point_len;
    _Atomic(EVP_PKEY *) blank; /* made when it is first needed, only read afterwards */
} curves[] = {{"P-256", 65, NULL}, {"P-384", 97, NULL}, {"P-521", 133, NULL}};

static EVP_PKEY *blank_of(struct curve *c)
{
    EVP_PKEY *known = atomic_load(&c->blank), *made = NULL;
    if (known != NULL)
        return known;
    OSSL_PARAM params[] = {OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, c->name, 0), OSSL_PARAM_END};
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, CURVE_ALGORITHM, NULL);
    bool good = ctx != NULL && EVP_PKEY_fromdata_init(ctx) == 1 &&
                EVP_PKEY_fromdata(ctx, &made, EVP_PKEY_KEY_PARAMETERS, params) == 1;
    EVP_PKEY_CTX_free(ctx);
    if (good && atomic_compare_exchange_strong(&c->blank, &known, made))
        return made;
    EVP_PKEY_free(made);
    return known; /* another thread's, or none */
}

void *curve_key(struct bytes point)
{
    EVP_PKEY *blank = NULL;
    for (struct curve *c = curves; c < curves + sizeof(curves) / sizeof(curves[0]); c++)
        if (point.len == c->point_len && point.p[0] == UNCOMPRESSED)
            blank = blank_of(c);
    EVP_PKEY *key = blank != NULL ? EVP_PKEY_dup(blank) : NULL;
    if (key != NULL && EVP_PKEY_set1_encoded_public_key(key, point.p, point.len) == 1)
        return key;
    EVP_PKEY_free(key);
    return NULL;
}
