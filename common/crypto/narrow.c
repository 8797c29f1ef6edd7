/* narrow: built-in providers that hand out the tables of the default one, some of them sifted. */
#include "common/crypto/narrow.h"
#include <openssl/core_dispatch.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <pthread.h>
#include <stdbool.h>
#include <string.h>

#define NAME "narrow"
#define KEPT_MAX 12 /* algorithms of one operation: one for each kind */

struct purpose {
    const char *kinds[KEPT_MAX];                                   /* of keys, and ciphers */
    const char *structure;                                         /* that they are decoded from */
    OSSL_ALGORITHM managers[KEPT_MAX + 1], decoders[KEPT_MAX + 1]; /* the last one ends a table */
    OSSL_PROVIDER *whole, *own;
    OSSL_LIB_CTX *context;
};
static struct purpose handshakes = {.kinds = {"EC", "RSA", "RSA-PSS", "ED25519", "ED448", "X25519", "AES-128-GCM",
                                              "AES-256-GCM", "AES-128-CCM", "ChaCha20-Poly1305"},
                                    .structure = "structure=SubjectPublicKeyInfo"};
/* To walk the key managers OpenSSL copies all the algorithms that it knows, and 130 of 200 are ciphers. */
static OSSL_ALGORITHM record_ciphers[KEPT_MAX + 1];
static struct purpose signing = {.kinds = {"ED25519"}, .structure = "structure=PrivateKeyInfo"};

/* ---- the tables */

/* An algorithm's names are separated by colons. */
static bool is_of_kind(const struct purpose *p, const OSSL_ALGORITHM *a)
{
    size_t len = strcspn(a->algorithm_names, ":");
    for (size_t i = 0; i < KEPT_MAX && p->kinds[i] != NULL; i++)
        if (strlen(p->kinds[i]) == len && memcmp(a->algorithm_names, p->kinds[i], len) == 0)
            return true;
    return false;
}

static bool decodes(const struct purpose *p, const OSSL_ALGORITHM *a)
{
    return strstr(a->property_definition, p->structure) != NULL && strstr(a->property_definition, "input=der") != NULL;
}

static bool sift(const struct purpose *p, int operation, OSSL_ALGORITHM ret[KEPT_MAX + 1])
{
    int no_cache = 0;
    size_t count = 0;
    const OSSL_ALGORITHM *a = OSSL_PROVIDER_query_operation(p->whole, operation, &no_cache);
    for (; a != NULL && a->algorithm_names != NULL && count < KEPT_MAX; a++)
        if (is_of_kind(p, a) && (operation != OSSL_OP_DECODER || decodes(p, a)))
            ret[count++] = *a;
    return count > 0;
}

static const OSSL_ALGORITHM *query(const struct purpose *p, int operation, int *ret_no_cache)
{
    *ret_no_cache = 0;
    if (operation == OSSL_OP_DECODER)
        return p->decoders;
    if (operation == OSSL_OP_KEYMGMT)
        return p->managers;
    return OSSL_PROVIDER_query_operation(p->whole, operation, ret_no_cache);
}

/* ---- the providers. Their argument must be the default provider's own, which its algorithms expect: so it cannot tell
 * the purpose, and each has its own functions. */

static const OSSL_ALGORITHM *on_handshakes_query(void *own, int operation, int *ret_no_cache)
{
    (void)own;
    const OSSL_ALGORITHM *all = query(&handshakes, operation, ret_no_cache);
    return operation == OSSL_OP_CIPHER ? record_ciphers : all;
}

static int on_handshakes_capabilities(void *own, const char *capability, OSSL_CALLBACK *tell, void *arg)
{
    (void)own;
    return OSSL_PROVIDER_get_capabilities(handshakes.whole, capability, tell, arg);
}

static int on_handshakes_load(const OSSL_CORE_HANDLE *core, const OSSL_DISPATCH *in,
                              const OSSL_DISPATCH **ret_functions, void **ret_own)
{
    static const OSSL_DISPATCH functions[] = {
        {OSSL_FUNC_PROVIDER_QUERY_OPERATION, (void (*)(void))on_handshakes_query},
        {OSSL_FUNC_PROVIDER_GET_CAPABILITIES, (void (*)(void))on_handshakes_capabilities},
        {0, NULL}};
    (void)core;
    (void)in;
    *ret_functions = functions;
    *ret_own = OSSL_PROVIDER_get0_provider_ctx(handshakes.whole);
    return sift(&handshakes, OSSL_OP_CIPHER, record_ciphers);
}

static const OSSL_ALGORITHM *on_signing_query(void *own, int operation, int *ret_no_cache)
{
    (void)own;
    return query(&signing, operation, ret_no_cache);
}

static int on_signing_load(const OSSL_CORE_HANDLE *core, const OSSL_DISPATCH *in, const OSSL_DISPATCH **ret_functions,
                           void **ret_own)
{
    static const OSSL_DISPATCH functions[] = {{OSSL_FUNC_PROVIDER_QUERY_OPERATION, (void (*)(void))on_signing_query},
                                              {0, NULL}};
    (void)core;
    (void)in;
    *ret_functions = functions;
    *ret_own = OSSL_PROVIDER_get0_provider_ctx(signing.whole);
    return 1;
}

/* ---- the contexts */

static int on_provider(OSSL_PROVIDER *provider, void *arg)
{
    struct purpose *p = arg;
    p->whole = provider;
    return strcmp(OSSL_PROVIDER_get0_name(provider), "default") == 0; /* 0 ends the search as failed */
}

static void make(struct purpose *p, OSSL_provider_init_fn *on_load)
{
    bool is_slow = OPENSSL_version_major() == 3 && OPENSSL_version_minor() < 2;
    if (!is_slow || OSSL_PROVIDER_do_all(NULL, on_provider, p) != 1 || p->whole == NULL ||
        EVP_default_properties_is_fips_enabled(NULL) == 1 || !sift(p, OSSL_OP_DECODER, p->decoders) ||
        !sift(p, OSSL_OP_KEYMGMT, p->managers))
        return;
    OSSL_LIB_CTX *made = OSSL_LIB_CTX_new();
    if (made != NULL && OSSL_PROVIDER_add_builtin(made, NAME, on_load) == 1)
        p->own = OSSL_PROVIDER_load(made, NAME);
    if (p->own != NULL)
        p->context = made;
    else
        OSSL_LIB_CTX_free(made);
    ERR_clear_error();
}

/* It has random generators of its own, which are wiped with it. */
static void free_handshakes(void)
{
    (void)OSSL_PROVIDER_unload(handshakes.own);
    OSSL_LIB_CTX_free(handshakes.context);
    handshakes.context = NULL;
}

static void make_handshakes(void)
{
    make(&handshakes, on_handshakes_load);
    if (handshakes.context != NULL)
        (void)OPENSSL_atexit(free_handshakes);
}

static void make_signing(void)
{
    make(&signing, on_signing_load);
}

void *narrow_context(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    return pthread_once(&once, make_handshakes) == 0 ? handshakes.context : NULL;
}

void *narrow_enter(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    return pthread_once(&once, make_signing) == 0 && signing.context != NULL
               ? OSSL_LIB_CTX_set0_default(signing.context)
               : NULL;
}

void narrow_leave(void *entered)
{
    if (entered != NULL)
        (void)OSSL_LIB_CTX_set0_default(entered);
}
