/* narrow_test: certificates are the same in the narrow context as in the default one; who takes it for the default. */
#include "common/crypto/narrow.h"
#include <openssl/rand.h>
#include <openssl/x509.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static bool has_contexts(void)
{
    return OPENSSL_version_major() == 3 && OPENSSL_version_minor() < 2;
}

static bool verifies(const uint8_t *der, int len, const EVP_PKEY *key)
{
    X509 *x = X509_new_ex(narrow_context(), NULL);
    assert_non_null(d2i_X509(&x, &der, len));
    assert_non_null(X509_get0_pubkey(x));
    assert_int_equal(EVP_PKEY_eq(X509_get0_pubkey(x), key), 1);
    bool is_good = X509_verify(x, X509_get0_pubkey(x)) == 1;
    X509_free(x);
    return is_good;
}

static void check_certificate(EVP_PKEY *key, const EVP_MD *md)
{
    uint8_t *der = NULL;
    X509 *x = X509_new();
    assert_non_null(X509_gmtime_adj(X509_getm_notBefore(x), 0));
    assert_non_null(X509_gmtime_adj(X509_getm_notAfter(x), 60));
    assert_int_equal(X509_set_pubkey(x, key), 1);
    assert_true(X509_sign(x, key, md) > 0);
    int len = i2d_X509(x, &der);
    assert_true(verifies(der, len, key));
    der[len - 8] ^= 1;
    assert_false(verifies(der, len, key));
    OPENSSL_free(der);
    X509_free(x);
    EVP_PKEY_free(key);
}

static void test_certificates_alike(void **state)
{
    (void)state;
    check_certificate(EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256"), EVP_sha256());
    check_certificate(EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-384"), EVP_sha384());
    check_certificate(EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)1024), EVP_sha256());
    check_certificate(EVP_PKEY_Q_keygen(NULL, NULL, "ED25519"), NULL);
    check_certificate(EVP_PKEY_Q_keygen(NULL, NULL, "ED448"), NULL);
}

static bool has_cipher(const char *name)
{
    EVP_CIPHER *cipher = EVP_CIPHER_fetch(NULL, name, NULL);
    bool has = cipher != NULL;
    EVP_CIPHER_free(cipher);
    return has;
}

static void *is_narrow(void *ret)
{
    narrow_follow();
    *(bool *)ret = has_cipher("AES-256-WRAP") && !has_cipher("AES-192-OFB");
    return NULL;
}

static bool is_narrow_in_a_thread(void)
{
    pthread_t thread;
    bool is = false;
    return pthread_create(&thread, NULL, is_narrow, &is) == 0 && pthread_join(thread, NULL) == 0 && is;
}

enum outcome { WHOLE = 10, NARROW, NO_CIPHER, MIXED, NO_HEAP, WIPED, LEFT };

static enum outcome adopt(void)
{
    narrow_adopt();
    bool is_here = !has_cipher("AES-192-OFB");
    if (!has_cipher("AES-256-WRAP"))
        return NO_CIPHER;
    return is_here != is_narrow_in_a_thread() ? MIXED : is_here ? NARROW : WHOLE;
}

/* The random generators live in the secure heap. OpenSSL's own cleanup follows at exit, and must find nothing amiss. */
static enum outcome draw_and_end(void)
{
    uint8_t drawn[32];
    if (CRYPTO_secure_malloc_init(1 << 16, 32) == 0)
        return NO_HEAP;
    narrow_adopt();
    if (RAND_bytes(drawn, sizeof(drawn)) != 1 || RAND_priv_bytes(drawn, sizeof(drawn)) != 1 ||
        CRYPTO_secure_used() == 0)
        return NO_HEAP;
    narrow_end();
    return !CRYPTO_secure_malloc_initialized() || CRYPTO_secure_used() == 0 ? WIPED : LEFT;
}

/* In a new process, whose openssl.cnf has these providers. */
static int run_with(enum outcome (*run)(void), const char *first, const char *second)
{
    char path[32];
    int status = 0, fd = memfd_create("openssl.cnf", 0);
    assert_true(dprintf(fd, "openssl_conf = top\n[top]\nproviders = list\n[on]\nactivate = 1\n[list]\n%s\n%s\n", first,
                        second) > 0);
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    (void)fflush(NULL);
    pid_t child = fork();
    if (child == 0)
        exit(setenv("OPENSSL_CONF", path, 1) == 0 ? (int)run() : 1);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    close(fd);
    return WEXITSTATUS(status);
}

/* Before this process has used OpenSSL. */
static void test_adopts_unless_providers_were_chosen(void **state)
{
    (void)state;
    assert_int_equal(run_with(adopt, "", ""), has_contexts() ? NARROW : WHOLE);
    assert_int_equal(run_with(adopt, "default = on", ""), has_contexts() ? NARROW : WHOLE);
    assert_int_equal(run_with(adopt, "default = on", "base = on"), WHOLE);
    assert_int_equal(run_with(adopt, "base = on", ""), NO_CIPHER);
}

static void test_the_end_wipes_the_random_generators(void **state)
{
    (void)state;
    assert_int_equal(run_with(draw_and_end, "", ""), WIPED);
    assert_int_equal(run_with(draw_and_end, "default = on", "base = on"), WIPED);
}

static void test_nobody_follows_unless_it_was_adopted(void **state)
{
    (void)state;
    assert_int_equal(narrow_context() != NULL, has_contexts());
    assert_false(is_narrow_in_a_thread());
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_adopts_unless_providers_were_chosen),
                                       cmocka_unit_test(test_the_end_wipes_the_random_generators),
                                       cmocka_unit_test(test_nobody_follows_unless_it_was_adopted),
                                       cmocka_unit_test(test_certificates_alike)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
