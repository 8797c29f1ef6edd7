/* Tests that the verifiers' keys are read correctly, and that a point off the curve is refused. */
#include "common/evidence/kit/key.h"
#include <openssl/x509.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static void check_key(EVP_PKEY *got, const EVP_PKEY *want)
{
    assert_non_null(got);
    assert_int_equal(EVP_PKEY_eq(got, want), 1);
    EVP_PKEY_free(got);
}

static void test_keys(void **state)
{
    (void)state;
    uint8_t *der = NULL;
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    size_t len = (size_t)i2d_PUBKEY(key, &der);
    struct bytes x = BYTES(der + len - 64, 32), y = BYTES(der + len - 32, 32);
    check_key(key_ec(x, y), key);
    check_key(key_read(BYTES(der, len)), key);
    der[len - 1] ^= 1;
    assert_null(key_ec(x, y));
    assert_null(key_read(BYTES(der, len)));
    OPENSSL_free(der);
    EVP_PKEY_free(key);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_keys)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
