/* narrow_test: keys, signatures and certificates are the same in the narrow contexts as in the default one. */
#include "common/crypto/narrow.h"
#include <openssl/x509.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>

#include <cmocka.h>

static bool has_contexts(void)
{
    return OPENSSL_version_major() == 3 && OPENSSL_version_minor() < 2;
}

/* As SoftHSM does it. */
static void decode_and_sign(const uint8_t *der, int len, uint8_t ret[64])
{
    EVP_PKEY *key = d2i_PrivateKey(EVP_PKEY_ED25519, NULL, &der, len);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    assert_non_null(key);
    assert_non_null(EVP_PKEY_get0_provider(key)); /* decoded, and not by OpenSSL's old way round */
    assert_int_equal(EVP_DigestSignInit(ctx, NULL, NULL, NULL, key), 1);
    assert_int_equal(EVP_DigestSign(ctx, ret, &(size_t){64}, (const uint8_t *)"text", 4), 1);
    EVP_MD_CTX_free(ctx);
    EVP_PKEY_free(key);
}

static bool knows(const char *kind)
{
    EVP_KEYMGMT *manager = EVP_KEYMGMT_fetch(NULL, kind, NULL);
    bool is_known = manager != NULL;
    EVP_KEYMGMT_free(manager);
    return is_known;
}

static void test_signs_alike(void **state)
{
    (void)state;
    uint8_t *der = NULL, plain[64], narrow[64];
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    int len = i2d_PrivateKey(key, &der);
    decode_and_sign(der, len, plain);
    void *entered = narrow_enter();
    decode_and_sign(der, len, narrow);
    assert_int_equal(knows("EC"), !has_contexts());
    narrow_leave(entered);
    assert_true(knows("EC"));
    assert_memory_equal(plain, narrow, sizeof(plain));
    OPENSSL_free(der);
    EVP_PKEY_free(key);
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
    assert_int_equal(narrow_context() != NULL, has_contexts());
    check_certificate(EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256"), EVP_sha256());
    check_certificate(EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-384"), EVP_sha384());
    check_certificate(EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)1024), EVP_sha256());
    check_certificate(EVP_PKEY_Q_keygen(NULL, NULL, "ED25519"), NULL);
    check_certificate(EVP_PKEY_Q_keygen(NULL, NULL, "ED448"), NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_signs_alike), cmocka_unit_test(test_certificates_alike)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
