/* recalled_test: the table of keys that were met lately gives each text its own, also when it overflows. */
#include "common/evidence/kit/key.h"
#include <openssl/x509.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define COUNT 150 /* more than either table has places */

static void check_key(EVP_PKEY *got, const EVP_PKEY *want)
{
    assert_non_null(got);
    assert_int_equal(EVP_PKEY_eq(got, want), 1);
    EVP_PKEY_free(got);
}

static void test_keys(void **state)
{
    (void)state;
    for (int i = 0; i < COUNT; i++) {
        uint8_t *der = NULL;
        EVP_PKEY *made = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
        size_t len = (size_t)i2d_PUBKEY(made, &der);
        struct bytes x = BYTES(der + len - 64, 32), y = BYTES(der + len - 32, 32);
        EVP_PKEY *first = key_ec(x, y), *again = key_ec(x, y);
        assert_ptr_equal(first, again);
        check_key(key_read(BYTES(der, len)), made);
        der[len - 1] ^= 1;
        assert_null(key_ec(x, y));
        assert_null(key_read(BYTES(der, len)));
        check_key(first, made);
        check_key(again, made);
        OPENSSL_free(der);
        EVP_PKEY_free(made);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_keys)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
