/* narrow: a built-in provider that hands out the tables of the default one, sifted. */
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
#define KEPT_MAX 8                                      /* algorithms of one operation */
#define KEYS "EC", "RSA", "RSA-PSS", "ED25519", "ED448" /* that can sign a handshake */

/* What TLS needs, the random generator, and shares and payloads. Other operations keep all that they have. */
static const struct sieve {
    int operation;
    const char *names[KEPT_MAX + 1];
} sieves[] = {
    {OSSL_OP_DECODER, {KEYS}},
    {OSSL_OP_KEYMGMT, {KEYS, "X25519"}},
    {OSSL_OP_SIGNATURE, {"ECDSA", "RSA", "ED25519", "ED448"}},
    {OSSL_OP_KEYEXCH, {"ECDH", "X25519"}},
    {OSSL_OP_DIGEST, {"SHA1", "SHA2-224", "SHA2-256", "SHA2-384", "SHA2-512", "SHAKE-256"}},
    {OSSL_OP_MAC, {"HMAC"}},
    {OSSL_OP_KDF, {"HKDF", "TLS13-KDF", "TLS1-PRF", "X963KDF"}},
    {OSSL_OP_CIPHER,
     {"AES-128-GCM", "AES-256-GCM", "AES-128-CCM", "ChaCha20-Poly1305", "AES-256-CTR", "AES-256-ECB", "AES-256-CBC",
      "AES-256-WRAP"}},
};
#define SIEVES (sizeof(sieves) / sizeof(sieves[0]))

static struct {
    OSSL_ALGORITHM kept[SIEVES][KEPT_MAX + 1]; /* an empty one ends each row */
    OSSL_PROVIDER *whole, *own;
    OSSL_LIB_CTX *context;
    bool is_adopted;
} narrow;

/* ---- the tables */

/* An algorithm's names are separated by colons. */
static bool is_among(const OSSL_ALGORITHM *a, const char *const *names)
{
    size_t len = strcspn(a->algorithm_names, ":");
    for (; *names != NULL; names++)
        if (strlen(*names) == len && memcmp(a->algorithm_names, *names, len) == 0)
            return true;
    return false;
}

/* Certificates' keys, and a device's as we write it. Other private keys OpenSSL reads in its older way. */
static bool is_needed_decoder(const OSSL_ALGORITHM *a)
{
    static const char *const ours[] = {"EC", NULL};
    const char *says = a->property_definition;
    return strstr(says, "input=der") != NULL &&
           (strstr(says, "structure=SubjectPublicKeyInfo") != NULL ||
            (strstr(says, "structure=PrivateKeyInfo") != NULL && is_among(a, ours)));
}

static bool sift(void)
{
    for (size_t i = 0; i < SIEVES; i++) {
        const struct sieve *s = &sieves[i];
        size_t count = 0;
        const OSSL_ALGORITHM *a = OSSL_PROVIDER_query_operation(narrow.whole, s->operation, &(int){0});
        for (; a != NULL && a->algorithm_names != NULL && count < KEPT_MAX; a++)
            if (is_among(a, s->names) && (s->operation != OSSL_OP_DECODER || is_needed_decoder(a)))
                narrow.kept[i][count++] = *a;
        if (count == 0)
            return false;
    }
    return true;
}

/* ---- the provider */

static const OSSL_ALGORITHM *on_query(void *own, int operation, int *ret_no_cache)
{
    (void)own;
    *ret_no_cache = 0;
    for (size_t i = 0; i < SIEVES; i++)
        if (sieves[i].operation == operation)
            return narrow.kept[i];
    return OSSL_PROVIDER_query_operation(narrow.whole, operation, ret_no_cache);
}

static int on_capabilities(void *own, const char *capability, OSSL_CALLBACK *tell, void *arg)
{
    (void)own;
    return OSSL_PROVIDER_get_capabilities(narrow.whole, capability, tell, arg);
}

/* Its argument is the default provider's own, which the algorithms expect. */
static int on_load(const OSSL_CORE_HANDLE *core, const OSSL_DISPATCH *in, const OSSL_DISPATCH **ret_functions,
                   void **ret_own)
{
    static const OSSL_DISPATCH functions[] = {{OSSL_FUNC_PROVIDER_QUERY_OPERATION, (void (*)(void))on_query},
                                              {OSSL_FUNC_PROVIDER_GET_CAPABILITIES, (void (*)(void))on_capabilities},
                                              {0, NULL}};
    (void)core;
    (void)in;
    *ret_functions = functions;
    *ret_own = OSSL_PROVIDER_get0_provider_ctx(narrow.whole);
    return 1;
}

/* ---- the context */

static bool is_slow(void)
{
    return OPENSSL_version_major() == 3 && OPENSSL_version_minor() < 2;
}

static int on_provider(OSSL_PROVIDER *provider, void *arg)
{
    (void)arg;
    narrow.whole = provider;
    return strcmp(OSSL_PROVIDER_get0_name(provider), "default") == 0; /* 0 ends the search as failed */
}

static bool is_default_alone(void)
{
    return OSSL_PROVIDER_do_all(NULL, on_provider, NULL) == 1 && narrow.whole != NULL &&
           EVP_default_properties_is_fips_enabled(NULL) != 1;
}

/* It has random generators of its own, which are wiped with it. */
static void free_context(void)
{
    if (narrow.context == NULL)
        return;
    (void)OSSL_PROVIDER_unload(narrow.own);
    OSSL_LIB_CTX_free(narrow.context);
    narrow.context = NULL;
}

static void make_context(void)
{
    if (!is_slow() || !is_default_alone() || !sift())
        return;
    OSSL_LIB_CTX *made = OSSL_LIB_CTX_new();
    if (made != NULL && OSSL_PROVIDER_add_builtin(made, NAME, on_load) == 1)
        narrow.own = OSSL_PROVIDER_load(made, NAME);
    if (narrow.own != NULL) {
        narrow.context = made;
        (void)OPENSSL_atexit(free_context);
    } else {
        OSSL_LIB_CTX_free(made);
    }
    ERR_clear_error();
}

void *narrow_context(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    return pthread_once(&once, make_context) == 0 ? narrow.context : NULL;
}

/* ---- as the default */

/* The last to register runs first: so before free_context. */
static void give_back(void)
{
    if (!narrow.is_adopted)
        return;
    narrow.is_adopted = false;
    (void)OSSL_LIB_CTX_set0_default(OSSL_LIB_CTX_get0_global_default());
    (void)OSSL_PROVIDER_unload(narrow.whole);
}

/* Algorithms fetch one another from their provider's context. Loaded by name into "the default" context, the provider
 * means by that each thread's default, and so the narrow one; loaded by OpenSSL on demand, it means the whole one. */
void narrow_adopt(void)
{
    if (narrow.is_adopted || !is_slow() || OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CONFIG, NULL) != 1)
        return;
    OSSL_PROVIDER *whole = OSSL_PROVIDER_load(NULL, "default");
    if (whole != NULL && !is_default_alone()) {
        (void)OSSL_PROVIDER_unload(whole); /* what openssl.cnf chose remains */
        return;
    }
    narrow.is_adopted = whole != NULL && narrow_context() != NULL && OPENSSL_atexit(give_back) == 1;
    narrow_follow();
}

void narrow_follow(void)
{
    if (narrow.is_adopted)
        (void)OSSL_LIB_CTX_set0_default(narrow.context);
}

void narrow_end(void)
{
    if (!narrow.is_adopted) {
        OPENSSL_cleanup();
        return;
    }
    give_back();
    free_context();
}
