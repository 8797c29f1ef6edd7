/* narrow: a provider that passes on the default provider's algorithms, but for the keys of other types. */
#include "common/crypto/narrow.h"
#include <openssl/core_dispatch.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <pthread.h>
#include <stdbool.h>
#include <string.h>

#define NAME "enfilade-narrow"
#define KEY_TYPE "ED25519"
#define KEPT_MAX 4 /* of one operation; the default provider has a key manager and two decoders */

static OSSL_PROVIDER *whole;
static OSSL_ALGORITHM managers[KEPT_MAX + 1], decoders[KEPT_MAX + 1];
static OSSL_LIB_CTX *context; /* lives as long as the process; NULL: there is none */

/* An algorithm's names are separated by colons. */
static bool is_wanted(const OSSL_ALGORITHM *a)
{
    return strcspn(a->algorithm_names, ":") == strlen(KEY_TYPE) &&
           strncmp(a->algorithm_names, KEY_TYPE, strlen(KEY_TYPE)) == 0;
}

static bool sift(int operation, OSSL_ALGORITHM ret[KEPT_MAX + 1])
{
    int no_cache = 0;
    size_t count = 0;
    const OSSL_ALGORITHM *a = OSSL_PROVIDER_query_operation(whole, operation, &no_cache);
    for (; a != NULL && a->algorithm_names != NULL && count < KEPT_MAX; a++)
        if (is_wanted(a))
            ret[count++] = *a;
    return count > 0;
}

static const OSSL_ALGORITHM *on_query(void *provider, int operation, int *ret_no_cache)
{
    (void)provider;
    *ret_no_cache = 0;
    if (operation == OSSL_OP_KEYMGMT)
        return managers;
    return operation == OSSL_OP_DECODER ? decoders : OSSL_PROVIDER_query_operation(whole, operation, ret_no_cache);
}

static int on_init(const OSSL_CORE_HANDLE *core, const OSSL_DISPATCH *in, const OSSL_DISPATCH **ret_functions,
                   void **ret_provider)
{
    static const OSSL_DISPATCH functions[] = {{OSSL_FUNC_PROVIDER_QUERY_OPERATION, (void (*)(void))on_query},
                                              {0, NULL}};
    (void)core;
    (void)in;
    *ret_functions = functions;
    *ret_provider = OSSL_PROVIDER_get0_provider_ctx(whole);
    return 1;
}

/* Whoever would sign without us must be the one who signs with us. */
static OSSL_PROVIDER *default_provider(void)
{
    EVP_SIGNATURE *s = EVP_SIGNATURE_fetch(NULL, KEY_TYPE, NULL);
    OSSL_PROVIDER *p = s != NULL ? EVP_SIGNATURE_get0_provider(s) : NULL;
    EVP_SIGNATURE_free(s);
    return p != NULL && strcmp(OSSL_PROVIDER_get0_name(p), "default") == 0 ? p : NULL;
}

static void make(void)
{
    if (OPENSSL_version_major() > 3 || OPENSSL_version_minor() >= 2)
        return;
    whole = default_provider();
    if (whole == NULL || !sift(OSSL_OP_KEYMGMT, managers) || !sift(OSSL_OP_DECODER, decoders))
        return;
    OSSL_LIB_CTX *made = OSSL_LIB_CTX_new();
    if (made != NULL && OSSL_PROVIDER_add_builtin(made, NAME, on_init) == 1 && OSSL_PROVIDER_load(made, NAME) != NULL)
        context = made;
    else
        OSSL_LIB_CTX_free(made);
}

void *narrow_enter(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, make);
    return context != NULL ? OSSL_LIB_CTX_set0_default(context) : NULL;
}

void narrow_leave(void *entered)
{
    if (entered != NULL)
        (void)OSSL_LIB_CTX_set0_default(entered);
}
