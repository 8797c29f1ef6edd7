/* narrow: a built-in provider that hands out the tables of the default one (provider-base(7)). */
#include "common/net/narrow.h"
#include <openssl/core_dispatch.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <pthread.h>
#include <stdbool.h>
#include <string.h>

#define NAME "narrow"
#define DECODERS_MAX 16

static OSSL_LIB_CTX *context;
static OSSL_PROVIDER *whole;
static OSSL_ALGORITHM decoders[DECODERS_MAX + 1]; /* the last one ends the table */

/* Of a certificate's key, if that kind of key can sign a handshake. */
static bool is_needed(const OSSL_ALGORITHM *decoder)
{
    static const char *const kinds[] = {"EC", "RSA", "RSA-PSS", "ED25519", "ED448"};
    size_t len = strcspn(decoder->algorithm_names, ":");
    if (strstr(decoder->property_definition, "structure=SubjectPublicKeyInfo") == NULL ||
        strstr(decoder->property_definition, "input=der") == NULL)
        return false;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
        if (strlen(kinds[i]) == len && memcmp(decoder->algorithm_names, kinds[i], len) == 0)
            return true;
    return false;
}

static bool choose_decoders(void)
{
    int no_cache = 0;
    size_t count = 0;
    const OSSL_ALGORITHM *all = OSSL_PROVIDER_query_operation(whole, OSSL_OP_DECODER, &no_cache);
    for (; all != NULL && all->algorithm_names != NULL && count < DECODERS_MAX; all++)
        if (is_needed(all))
            decoders[count++] = *all;
    return count > 0;
}

static const OSSL_ALGORITHM *on_query(void *unused, int operation, int *no_cache)
{
    (void)unused;
    *no_cache = 0;
    return operation == OSSL_OP_DECODER ? decoders : OSSL_PROVIDER_query_operation(whole, operation, no_cache);
}

static int on_capabilities(void *unused, const char *capability, OSSL_CALLBACK *tell, void *arg)
{
    (void)unused;
    return OSSL_PROVIDER_get_capabilities(whole, capability, tell, arg);
}

static int on_load(const OSSL_CORE_HANDLE *core, const OSSL_DISPATCH *in, const OSSL_DISPATCH **out, void **ret_own)
{
    static const OSSL_DISPATCH functions[] = {{OSSL_FUNC_PROVIDER_QUERY_OPERATION, (void (*)(void))on_query},
                                              {OSSL_FUNC_PROVIDER_GET_CAPABILITIES, (void (*)(void))on_capabilities},
                                              {0, NULL}};
    (void)core;
    (void)in;
    *out = functions;
    *ret_own = OSSL_PROVIDER_get0_provider_ctx(whole); /* what its algorithms expect to be called with */
    return 1;
}

static int on_provider(OSSL_PROVIDER *provider, void *arg)
{
    (void)arg;
    whole = provider;
    return strcmp(OSSL_PROVIDER_get0_name(provider), "default") == 0; /* 0 ends the search as failed */
}

static void make(void)
{
    bool is_slow = OPENSSL_version_major() == 3 && OPENSSL_version_minor() < 2;
    if (!is_slow || OSSL_PROVIDER_do_all(NULL, on_provider, NULL) != 1 || whole == NULL ||
        EVP_default_properties_is_fips_enabled(NULL) == 1 || !choose_decoders())
        return;
    OSSL_LIB_CTX *made = OSSL_LIB_CTX_new();
    if (made != NULL && OSSL_PROVIDER_add_builtin(made, NAME, on_load) == 1 && OSSL_PROVIDER_load(made, NAME) != NULL)
        context = made;
    else
        OSSL_LIB_CTX_free(made);
    ERR_clear_error();
}

void *narrow_context(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    return pthread_once(&once, make) == 0 ? context : NULL;
}
