/* curve_test: a key from a point is OpenSSL's own key; a point off its curve gives none. */
#include "common/crypto/curve.h"
#include <openssl/evp.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void check_curve(const char *name)
{
    uint8_t *point = NULL;
    EVP_PKEY *made = EVP_PKEY_Q_keygen(NULL, NULL, "EC", name);
    size_t len = EVP_PKEY_get1_encoded_public_key(made, &point);
    EVP_PKEY *key = curve_key(BYTES(point, len));
    assert_non_null(key);
    assert_int_equal(EVP_PKEY_eq(key, made), 1);
    assert_null(curve_key(BYTES(point, len - 1)));
    point[0] = (uint8_t)(0x06 | (point[len - 1] & 1)); /* the hybrid form, which OpenSSL would take */
    assert_null(curve_key(BYTES(point, len)));
    point[0] = 0x04;
    point[len - 1] ^= 1;
    assert_null(curve_key(BYTES(point, len)));
    assert_int_equal(EVP_PKEY_eq(key, made), 1); /* keys share nothing */
    OPENSSL_free(point);
    EVP_PKEY_free(key);
    EVP_PKEY_free(made);
}

static void test_points(void **state)
{
    (void)state;
    for (int round = 0; round < 2; round++) {
        check_curve("P-256");
        check_curve("P-384");
        check_curve("P-521");
    }
    assert_null(curve_key(BYTES_NONE));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_points)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
