/* no_ed25519: an OpenSSL provider that has everything of the default one but Ed25519, like a validated FIPS provider.
 */
#include <openssl/core_dispatch.h>
#include <openssl/crypto.h>
#include <openssl/provider.h>
#include <string.h>

#define ALGORITHMS_MAX 512

static OSSL_PROVIDER *whole;
static OSSL_ALGORITHM offered[OSSL_OP__HIGHEST + 1][ALGORITHMS_MAX];

static const OSSL_ALGORITHM *query(void *, int operation, int *no_cache)
{
    const OSSL_ALGORITHM *all = OSSL_PROVIDER_query_operation(whole, operation, no_cache);
    if (all == NULL || operation > OSSL_OP__HIGHEST)
        return NULL;

    for (size_t count = 0; all->algorithm_names != NULL && count < ALGORITHMS_MAX - 1; all++)
        if (strcasestr(all->algorithm_names, "ED25519") == NULL)
            offered[operation][count++] = *all;
    return offered[operation];
}

static int capabilities(void *, const char *name, OSSL_CALLBACK *callback, void *arg)
{
    return OSSL_PROVIDER_get_capabilities(whole, name, callback, arg);
}

int OSSL_provider_init(const OSSL_CORE_HANDLE *, const OSSL_DISPATCH *, const OSSL_DISPATCH **ret_calls, void **ret_ctx)
{
    static const OSSL_DISPATCH calls[] = {{OSSL_FUNC_PROVIDER_QUERY_OPERATION, (void (*)(void))query},
                                          {OSSL_FUNC_PROVIDER_GET_CAPABILITIES, (void (*)(void))capabilities},
                                          {}};
    whole = OSSL_PROVIDER_load(OSSL_LIB_CTX_new(), "default");
    *ret_calls = calls;
    *ret_ctx = OSSL_PROVIDER_get0_provider_ctx(whole);
    return whole != NULL;
}
