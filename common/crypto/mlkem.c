/* mlkem: ML-KEM-768 through OpenSSL's EVP interface. */
#include "common/crypto/mlkem.h"
#include "common/base/minmax.h"
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/params.h>
#include <stdlib.h>
#include <string.h>

#define ALGORITHM "ML-KEM-768"
#define MODULUS 3329
#define COEFFICIENTS_LEN 1152 /* bytes at the start of a public key: 768 numbers of 12 bits */

/* ---- OpenSSL's allocator */

static _Thread_local bool is_expanding; /* this thread is expanding a private key */

static void *allocate(size_t len, const char *file, int line)
{
    if (!is_expanding)
        return malloc(len);
    is_expanding = false; /* the secure heap itself may allocate */
    void *p = CRYPTO_secure_malloc(len, file, line);
    is_expanding = true;
    return p;
}

static void release(void *p, const char *file, int line)
{
    if (CRYPTO_secure_allocated(p))
        CRYPTO_secure_free(p, file, line);
    else
        free(p);
}

static void *reallocate(void *p, size_t len, const char *file, int line)
{
    if (!CRYPTO_secure_allocated(p))
        return realloc(p, len);

    size_t old_len = CRYPTO_secure_actual_size(p);
    void *moved = len > 0 ? CRYPTO_secure_malloc(len, file, line) : NULL;
    if (moved != NULL)
        memcpy(moved, p, min_size(len, old_len));
    if (moved != NULL || len == 0)
        CRYPTO_secure_free(p, file, line);
    return moved;
}

bool mlkem_use_locked_memory(void)
{
    bool is_too_old = OPENSSL_version_major() == 3 && OPENSSL_version_minor() < 5;
    return is_too_old || CRYPTO_set_mem_functions(allocate, reallocate, release) == 1;
}

/* ---- operations */

int mlkem_require(struct err *err)
{
    (void)ERR_set_mark();
    EVP_KEM *kem = EVP_KEM_fetch(NULL, ALGORITHM, NULL);
    (void)ERR_pop_to_mark();
    if (kem == NULL)
        return err_set(err, ERR_CONFIG,
                       "post-quantum sealing needs " ALGORITHM ", which this host's OpenSSL %s does not provide; use a "
                       "host with OpenSSL 3.5 or later, such as Debian 13",
                       OpenSSL_version(OPENSSL_VERSION_STRING));
    EVP_KEM_free(kem);
    return 0;
}

bool mlkem_public_is_valid(struct bytes public)
{
    if (public.len != MLKEM_PUBLIC_LEN)
        return false;
    for (size_t i = 0; i < COEFFICIENTS_LEN; i += 3) {
        unsigned pair = public.p[i] | (unsigned)public.p[i + 1] << 8 | (unsigned)public.p[i + 2] << 16;
        if ((pair & 0xfff) >= MODULUS || pair >> 12 >= MODULUS)
            return false;
    }
    return true;
}

int mlkem_public_from_line(struct bytes line, const char *source, uint8_t ret_public[MLKEM_PUBLIC_LEN], struct err *err)
{
    struct cursor c = {line};
    size_t len = 0;
    if (cursor_line(&c, &line) != 0 || c.left.len > 0 || base64_decode(line, ret_public, MLKEM_PUBLIC_LEN, &len) != 0 ||
        !mlkem_public_is_valid(BYTES(ret_public, len)))
        return err_set(err, ERR_FORMAT, "%s does not hold an " ALGORITHM " public key", source);
    return 0;
}

static int report_failure(const char *operation, struct err *err)
{
    ERR_clear_error();
    TRY(mlkem_require(err));
    return err_set(err, ERR_INTERNAL, ALGORITHM ": OpenSSL could not %s", operation);
}

/* `value` is a seed or a public key. Returns NULL after an error. */
static EVP_PKEY *import(struct bytes value, bool is_seed)
{
    OSSL_PARAM params[] = {
        OSSL_PARAM_construct_octet_string(is_seed ? "seed" : "pub", (void *)(uintptr_t)value.p, value.len),
        OSSL_PARAM_construct_end()};
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, ALGORITHM, NULL);
    if (ctx != NULL && EVP_PKEY_fromdata_init(ctx) == 1) {
        is_expanding = is_seed;
        if (EVP_PKEY_fromdata(ctx, &key, is_seed ? EVP_PKEY_KEYPAIR : EVP_PKEY_PUBLIC_KEY, params) != 1)
            key = NULL;
        is_expanding = false;
    }
    EVP_PKEY_CTX_free(ctx);
    return key;
}

static int expand(const struct secret *seed, uint8_t ret_public[MLKEM_PUBLIC_LEN], EVP_PKEY **ret_key, struct err *err)
{
    size_t len = MLKEM_PUBLIC_LEN;
    if (secret_len(seed) != MLKEM_SEED_LEN)
        return err_set(err, ERR_FORMAT, "an " ALGORITHM " private key must have %d bytes", MLKEM_SEED_LEN);

    EVP_PKEY *key = import(secret_borrow(seed), true);
    if (key == NULL || EVP_PKEY_get_raw_public_key(key, ret_public, &len) != 1 || len != MLKEM_PUBLIC_LEN) {
        EVP_PKEY_free(key);
        return report_failure("expand the private key", err);
    }
    *ret_key = key;
    return 0;
}

int mlkem_public(const struct secret *seed, uint8_t ret_public[MLKEM_PUBLIC_LEN], struct err *err)
{
    EVP_PKEY *key = NULL;
    TRY(expand(seed, ret_public, &key, err));
    EVP_PKEY_free(key);
    return 0;
}

int mlkem_encapsulate(struct bytes public, uint8_t ret_ciphertext[MLKEM_CIPHERTEXT_LEN], struct secret **ret_shared,
                      struct err *err)
{
    struct secret *shared = NULL;
    size_t ciphertext_len = MLKEM_CIPHERTEXT_LEN, shared_len = MLKEM_SECRET_LEN;
    if (!mlkem_public_is_valid(public))
        return err_set(err, ERR_FORMAT, "not an " ALGORITHM " public key");
    if (secret_new(MLKEM_SECRET_LEN, &shared) != 0)
        return err_set(err, ERR_NOMEM, "out of locked memory");

    EVP_PKEY *key = import(public, false);
    EVP_PKEY_CTX *ctx = key != NULL ? EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL) : NULL;
    bool is_done = ctx != NULL && EVP_PKEY_encapsulate_init(ctx, NULL) == 1 &&
                   EVP_PKEY_encapsulate(ctx, ret_ciphertext, &ciphertext_len, secret_write(shared), &shared_len) == 1 &&
                   ciphertext_len == MLKEM_CIPHERTEXT_LEN && shared_len == MLKEM_SECRET_LEN;
    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(key);

    if (!is_done) {
        secret_free(shared);
        return report_failure("encapsulate", err);
    }
    *ret_shared = shared;
    return 0;
}

int mlkem_decapsulate(const struct secret *seed, struct bytes ciphertext, uint8_t ret_public[MLKEM_PUBLIC_LEN],
                      struct secret **ret_shared, struct err *err)
{
    struct secret *shared = NULL;
    EVP_PKEY *key = NULL;
    size_t shared_len = MLKEM_SECRET_LEN;
    if (ciphertext.len != MLKEM_CIPHERTEXT_LEN)
        return err_set(err, ERR_FORMAT, "an " ALGORITHM " ciphertext must have %d bytes", MLKEM_CIPHERTEXT_LEN);
    TRY(expand(seed, ret_public, &key, err));

    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL);
    bool is_done = ctx != NULL && secret_new(MLKEM_SECRET_LEN, &shared) == 0 &&
                   EVP_PKEY_decapsulate_init(ctx, NULL) == 1 &&
                   EVP_PKEY_decapsulate(ctx, secret_write(shared), &shared_len, ciphertext.p, ciphertext.len) == 1 &&
                   shared_len == MLKEM_SECRET_LEN;
    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(key);

    if (!is_done) {
        secret_free(shared);
        return report_failure("decapsulate", err);
    }
    *ret_shared = shared;
    return 0;
}
