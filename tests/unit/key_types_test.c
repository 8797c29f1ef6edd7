/* key_types_test: the encodings and schemes of token keys agree with OpenSSL's, and documents with them are checked. */
#include "common/crypto/sign_scheme.h"
#include "common/documents/document.h"
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define ZEROS_32 "0000000000000000000000000000000000000000000000000000000000000000"
#define SHA256_ABC "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"

/* Any odd number of the right size can stand for a modulus, so no large key has to be generated. */
static void openssl_reads_each_rsa_encoding(void **state)
{
    (void)state;
    for (enum key_type type = KEY_TYPE_RSA2048; type <= KEY_TYPE_RSA4096; type++) {
        uint8_t modulus[KEY_TYPE_PUBLIC_MAX], spki[KEY_TYPE_SPKI_MAX], *again = NULL;
        const uint8_t *at = spki;
        enum key_type found;
        struct bytes public;
        memset(modulus, 0xc5, sizeof(modulus));
        size_t len = key_type_to_spki(type, modulus, spki);
        EVP_PKEY *key = d2i_PUBKEY(NULL, &at, (long)len);
        assert_int_equal(EVP_PKEY_get_bits(key), 8 * key_type_public_len(type));
        assert_int_equal(i2d_PUBKEY(key, &again), len);
        assert_memory_equal(again, spki, len);
        assert_int_equal(key_type_from_spki(BYTES(spki, len), &found, &public), 0);
        assert_int_equal(found, type);
        spki[len - 1] = 3; /* another exponent */
        assert_int_equal(key_type_from_spki(BYTES(spki, len), &found, &public), ERR_FORMAT);
        modulus[0] = 0x45; /* one bit too short */
        assert_int_equal(key_type_check(type, BYTES(modulus, key_type_public_len(type))), ERR_FORMAT);
        OPENSSL_free(again);
        EVP_PKEY_free(key);
    }
}

static void an_rsa_signature_counts_only_for_its_scheme_and_digest(void **state)
{
    uint8_t digest[48] = {1}, signature[256], *spki = NULL;
    size_t len = sizeof(signature);
    enum key_type type;
    struct bytes public;
    (void)state;
    EVP_PKEY *key = EVP_RSA_gen(2048);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new(key, NULL);
    assert_true(EVP_PKEY_sign_init(ctx) == 1 && EVP_PKEY_CTX_set_signature_md(ctx, EVP_sha384()) == 1);
    assert_int_equal(EVP_PKEY_sign(ctx, signature, &len, digest, sizeof(digest)), 1);
    size_t spki_len = (size_t)i2d_PUBKEY(key, &spki);
    assert_int_equal(key_type_from_spki(BYTES(spki, spki_len), &type, &public), 0);
    for (enum sign_scheme scheme = SIGN_SCHEME_P256; scheme <= SIGN_SCHEME_PSS; scheme++)
        assert_int_equal(sign_scheme_verify(scheme, type, public.p, BYTES_OF(digest), BYTES_OF(signature)),
                         scheme == SIGN_SCHEME_PKCS1 ? 0 : ERR_SIGNATURE);
    digest[47] ^= 1;
    assert_int_equal(sign_scheme_verify(SIGN_SCHEME_PKCS1, type, public.p, BYTES_OF(digest), BYTES_OF(signature)),
                     ERR_SIGNATURE);
    OPENSSL_free(spki);
    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(key);
}

static int parse_chain(const char *input)
{
    char text[1024];
    struct document *chain = NULL;
    (void)snprintf(text, sizeof(text),
                   "enfilade: chain/v1\nnetwork: example.net\noperation: serve\npolicy: " SHA256_ABC
                   "\nenvelope: " SHA256_ABC "\nnot_after: 2030-01-01T00:00:00Z\n%sstages:\n  - name: final\n    need: "
                   "1\n    members: [{slot: 1, node: n1}]\n",
                   input);
    int rc = document_parse(bytes_str(text), "chain", &chain, NULL);
    document_unref(chain);
    return rc;
}

/* Otherwise a workload could show approvers one digest and have another message signed. */
static void a_chain_signs_only_what_its_digest_shows(void **state)
{
    static const char *const refused[] = {
        "sign: " SHA256_ABC "\nscheme: ed25519\nmessage: YWJk\n",
        "sign: " SHA256_ABC "\nscheme: ed25519\n",
        "sign: " SHA256_ABC "\nscheme: rsa-pss\nmessage: YWJj\n",
        "sign: " SHA256_ABC "00\nscheme: rsa-pkcs1\n",
        "sign: " SHA256_ABC ZEROS_32 "00\nscheme: ecdsa-p384\n",
        "sign: " SHA256_ABC ZEROS_32 "\n",
        "sign: " SHA256_ABC "\nscheme: rsa-raw\n",
        "scheme: rsa-pss\n",
    };
    (void)state;
    assert_int_equal(parse_chain("sign: " SHA256_ABC "\nscheme: ed25519\nmessage: YWJj\n"), 0);
    assert_int_equal(parse_chain("sign: " SHA256_ABC ZEROS_32 "\nscheme: rsa-pss\n"), 0);
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++)
        assert_int_equal(parse_chain(refused[i]), ERR_FORMAT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(openssl_reads_each_rsa_encoding),
        cmocka_unit_test(an_rsa_signature_counts_only_for_its_scheme_and_digest),
        cmocka_unit_test(a_chain_signs_only_what_its_digest_shows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
