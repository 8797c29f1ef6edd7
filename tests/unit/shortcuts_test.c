/* shortcuts_test: with the shortcuts open, OpenSSL's functions give what they give without. */
#include "common/base/secret.h"
#include "node/token/shortcuts.h"
#include <openssl/ec.h>
#include <openssl/rand.h>
#include <openssl/x509.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define KEYS 3 /* one more than is kept */
#define BLOCK 16
#define BLOCKS 3000 /* many stocks */

/* As SoftHSM does it. False: it is refused. */
static bool decode_and_sign(bool is_open, const uint8_t *der, int len, uint8_t ret[64])
{
    const uint8_t *at = der;
    shortcuts_open(is_open);
    EVP_PKEY *key = d2i_PrivateKey(EVP_PKEY_ED25519, NULL, &at, len);
    if (key == NULL)
        return false;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    assert_ptr_equal(at, der + len);
    assert_int_equal(EVP_DigestSignInit(ctx, NULL, NULL, NULL, key), 1);
    assert_int_equal(EVP_DigestSign(ctx, ret, &(size_t){64}, (const uint8_t *)"text", 4), 1);
    EVP_MD_CTX_free(ctx);
    EVP_PKEY_free(key);
    return true;
}

static void check_key(const uint8_t *der, int len)
{
    uint8_t plain[64] = {0}, quick[64] = {0};
    assert_int_equal(decode_and_sign(false, der, len, plain), decode_and_sign(true, der, len, quick));
    assert_memory_equal(plain, quick, sizeof(plain));
}

/* Keys that are new, kept and put out; and each text that differs from a kept one's in a bit, or is cut. */
static void test_keys(void **state)
{
    (void)state;
    uint8_t *der[KEYS] = {NULL};
    int len = 0;
    for (size_t i = 0; i < KEYS; i++) {
        EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
        len = i2d_PrivateKey(key, &der[i]);
        EVP_PKEY_free(key);
    }
    assert_true(decode_and_sign(true, der[0], len, (uint8_t[64]){0}));
    for (const char *turn = "0101202210"; *turn != '\0'; turn++)
        check_key(der[*turn - '0'], len);
    for (int i = 0; i < len; i++) {
        check_key(der[0], len);
        der[0][i] ^= 1;
        check_key(der[0], len);
        der[0][i] ^= 1;
    }
    check_key(der[0], len - 1);
    for (size_t i = 0; i < KEYS; i++)
        OPENSSL_free(der[i]);
}

/* Each is the caller's own to change and to free. */
static void test_curves(void **state)
{
    (void)state;
    static const int names[] = {NID_X9_62_prime256v1, NID_X9_62_prime256v1, NID_X9_62_prime239v3, NID_secp384r1};
    shortcuts_open(true);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        uint8_t *der = NULL;
        EC_GROUP *want = EC_GROUP_new_by_curve_name(names[i]);
        int len = i2d_ECPKParameters(want, &der);
        const uint8_t *at = der;
        assert_null(d2i_ECPKParameters(NULL, &at, len - 1));
        at = der;
        EC_GROUP *got = d2i_ECPKParameters(NULL, &at, len);
        assert_non_null(got);
        assert_ptr_equal(at, der + len);
        assert_int_equal(EC_GROUP_get_curve_name(got), names[i]);
        assert_int_equal(EC_GROUP_cmp(got, want, NULL), 0);
        EC_GROUP_set_curve_name(got, NID_undef);
        EC_GROUP_free(got);
        EC_GROUP_free(want);
        OPENSSL_free(der);
    }
}

/* NIST SP 800-38A, F.2.5. */
static void test_cipher(void **state)
{
    (void)state;
    static const uint8_t key[] = "\x60\x3d\xeb\x10\x15\xca\x71\xbe\x2b\x73\xae\xf0\x85\x7d\x77\x81"
                                 "\x1f\x35\x2c\x07\x3b\x61\x08\xd7\x2d\x98\x10\xa3\x09\x14\xdf\xf4";
    static const uint8_t iv[BLOCK] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15};
    static const uint8_t plain[] = "\x6b\xc1\xbe\xe2\x2e\x40\x9f\x96\xe9\x3d\x7e\x11\x73\x93\x17\x2a";
    for (int turn = 0; turn < 4; turn++) {
        uint8_t out[2 * BLOCK];
        EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
        shortcuts_open(turn % 2 == 1);
        assert_int_equal(EVP_EncryptInit(ctx, EVP_aes_256_cbc(), key, iv), 1);
        assert_int_equal(EVP_EncryptUpdate(ctx, out, &(int){0}, plain, BLOCK), 1);
        assert_memory_equal(out, "\xf5\x8c\x4c\x04\xd6\xe5\xf1\xba\x77\x9e\xab\xfb\x5f\x7b\xfb\xd6", BLOCK);
        EVP_CIPHER_CTX_free(ctx);
    }
}

static int compare_blocks(const void *a, const void *b)
{
    return memcmp(a, b, BLOCK);
}

/* Draws of one to three blocks. Bytes that came twice, or wiped ones, would make two blocks equal. */
static void test_nothing_is_drawn_twice(void **state)
{
    (void)state;
    static uint8_t blocks[BLOCKS + 1][BLOCK];
    shortcuts_open(true);
    for (size_t at = 0, count = 1; at + count <= BLOCKS; at += count, count = count % 3 + 1)
        assert_int_equal(RAND_bytes(blocks[at], (int)(count * BLOCK)), 1);
    assert_memory_equal(blocks[BLOCKS], (uint8_t[BLOCK]){0}, BLOCK);
    qsort(blocks, BLOCKS + 1, BLOCK, compare_blocks);
    for (size_t i = 0; i < BLOCKS; i++)
        assert_memory_not_equal(blocks[i], blocks[i + 1], BLOCK);
    assert_int_equal(RAND_bytes(blocks[0], -1), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_keys), cmocka_unit_test(test_curves),
                                       cmocka_unit_test(test_cipher), cmocka_unit_test(test_nothing_is_drawn_twice)};
    if (secret_setup(&(struct err){0}) != 0)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
