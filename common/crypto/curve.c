/* curve: creates each key by copying a cached key that has only the curve's parameters, and setting the point.
 *
 * When OpenSSL creates a key from a curve's name, it computes the curve's constants, which takes half as long as
 * verifying a signature. A copy inherits them. The cache is safe because it holds only public constants and never
 * changes. OpenSSL still checks that every point is on the curve, and these curves have no small subgroups. */
#include "common/crypto/curve.h"
#include "common/base/macros.h"
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <stdatomic.h>

#define UNCOMPRESSED 0x04

static struct curve {
    char name[8];
    size_t point_len;
    _Atomic(EVP_PKEY *) parameters; /* created on first use and read-only afterwards */
} curves[] = {{"P-256", 65, NULL}, {"P-384", 97, NULL}, {"P-521", 133, NULL}};

static EVP_PKEY *parameters_of(struct curve *c)
{
    EVP_PKEY *known = atomic_load(&c->parameters), *created = NULL;
    if (known != NULL)
        return known;

    OSSL_PARAM params[] = {OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, c->name, 0), OSSL_PARAM_END};
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, CURVE_ALGORITHM, NULL);
    bool good = ctx != NULL && EVP_PKEY_fromdata_init(ctx) == 1 &&
                EVP_PKEY_fromdata(ctx, &created, EVP_PKEY_KEY_PARAMETERS, params) == 1;
    EVP_PKEY_CTX_free(ctx);

    if (good && atomic_compare_exchange_strong(&c->parameters, &known, created))
        return created;
    EVP_PKEY_free(created);
    return known; /* another thread's key, or NULL */
}

void *curve_key(struct bytes point)
{
    EVP_PKEY *parameters = NULL;
    for (struct curve *c = curves; c < curves + COUNT_OF(curves); c++)
        if (point.len == c->point_len && point.p[0] == UNCOMPRESSED)
            parameters = parameters_of(c);

    EVP_PKEY *key = parameters != NULL ? EVP_PKEY_dup(parameters) : NULL;
    if (key != NULL && EVP_PKEY_set1_encoded_public_key(key, point.p, point.len) == 1)
        return key;
    EVP_PKEY_free(key);
    return NULL;
}
