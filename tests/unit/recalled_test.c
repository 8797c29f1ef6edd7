/* recalled_test: the tables of keys and chains that were met lately give each text its own, also when they overflow. */
#include "common/admission/chains.h"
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

static struct bytes chain_text(int number, char ret[512])
{
    (void)snprintf(
        ret, 512,
        "enfilade: chain/v1\nnetwork: a.example\noperation: op-%d\npolicy: \"%064d\"\nenvelope: \"%064d\"\n"
        "not_after: 2030-01-01T00:00:00Z\nstages:\n  - {name: gate, need: 1, members: [{slot: 1, node: n1}]}\n",
        number, 1, 2);
    return bytes_str(ret);
}

static void test_chains(void **state)
{
    (void)state;
    struct chains known = {{NULL}};
    struct err err = {0};
    char room[512];
    for (int i = 0; i < COUNT; i++) {
        struct document *parsed = NULL;
        struct bytes text = chain_text(i, room);
        assert_null(chains_find(&known, text));
        assert_int_equal(document_parse(text, "chain", &parsed, &err), 0);
        chains_keep(&known, parsed);
        document_unref(parsed);
        struct document *found = chains_find(&known, text);
        assert_non_null(found);
        assert_true(bytes_equal(found->text, text));
        document_unref(found);
    }
    chains_done(&known);
    assert_null(chains_find(&known, chain_text(COUNT - 1, room)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_keys), cmocka_unit_test(test_chains)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
