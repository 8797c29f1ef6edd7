/* key_file_test: keys and certificates are read in all common formats, or refused with advice on converting them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/yaml.h"
#include "common/crypto/key_file.h"
#include "common/net/identity.h"
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char folder[] = "/tmp/key_file-test-XXXXXX";

/* The stock tool makes the files, as people do: other people's programs write what ours must read. */
static void run(const char *command)
{
    char line[600];
    (void)snprintf(line, sizeof(line), "cd %s && umask 077 && exec 2>/dev/null; %s", folder, command);
    if (system(line) != 0)
        fail_msg("%s", command);
}

static int make(void **state)
{
    (void)state;
    assert_non_null(mkdtemp(folder));
    run("openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out p256");
    run("openssl genpkey -algorithm ed25519 -out ed25519");
    run("openssl ec -in p256 -out sec1");
    run("openssl pkcs8 -topk8 -nocrypt -in p256 -outform DER -out p256.der");
    run("openssl ec -in p256 -outform DER -out sec1.der");
    run("openssl pkey -in ed25519 -outform DER -out ed25519.der");
    run("openssl pkcs8 -topk8 -in p256 -passout pass:x -out locked");
    run("openssl pkcs8 -topk8 -in p256 -passout pass:x -outform DER -out locked.der");
    run("openssl ec -in p256 -aes256 -passout pass:x -out locked-sec1");
    run("openssl genrsa -traditional -out pkcs1 2048");
    run("openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-384 -out p384");
    run("openssl pkey -in p256 -pubout -out public");
    run("openssl req -x509 -new -key p256 -subj /CN=ca -days 9 -out ca.pem");
    run("openssl req -new -key p384 -subj /CN=leaf -out request");
    run("openssl x509 -req -in request -CA ca.pem -CAkey p256 -CAcreateserial -days 9 -out leaf.pem");
    run("openssl req -x509 -new -key p384 -subj /CN=stranger -days 9 -out stranger.pem");
    run("openssl x509 -in leaf.pem -outform DER -out leaf.der");
    run("openssl pkcs12 -export -inkey p256 -in ca.pem -passout pass:x -out archive");
    run("openssl crl2pkcs7 -nocrl -certfile leaf.pem -out bundle");
    run("cat leaf.pem ca.pem >chain");
    run("cat ca.pem leaf.pem >upside-down");
    run("cat leaf.pem stranger.pem >strangers");
    run("openssl x509 -in leaf.pem -text >with-text");
    run("cat ca.pem p256 >both");
    run("printf 'Bag Attributes\\n  friendlyName: M\\374ller\\n' | cat - p256 >bag");
    run("(printf '\\357\\273\\277'; sed 's/$/\\r/' p256) >windows");
    run("(printf '\\377\\376'; sed 's/$/\\r/' p256 | iconv -t UTF-16LE) >utf16");
    run("(printf '\\357\\273\\277'; sed 's/$/\\r/' leaf.pem) >windows.pem");
    run("printf 'hello\\n' >rubbish");
    run("head -c 300 /dev/zero >binary");
    run("printf -- '-----BEGIN OPENSSH PRIVATE KEY-----\\nb3Bl\\n-----END OPENSSH PRIVATE KEY-----\\n' >openssh");
    return 0;
}

static int clean(void **state)
{
    (void)state;
    run("rm -f -- *");
    return rmdir(folder);
}

static const char *path_of(const char *name)
{
    static char path[100];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    return path;
}

static void every_form_is_the_same_key(void **state)
{
    (void)state;
    static const char *const names[] = {"p256", "sec1", "p256.der", "sec1.der", "both", "bag", "windows", "utf16"};
    uint8_t first[HASH_LEN], hash[HASH_LEN];
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        void *key = NULL;
        struct err err = {0};
        if (key_file_load(path_of(names[i]), KEY_FILE_P256, &key, NULL, &err) != 0)
            fail_msg("%s", err.text);
        identity_spki_hash(key, i == 0 ? first : hash);
        if (i > 0)
            assert_memory_equal(first, hash, HASH_LEN);
        EVP_PKEY_free(key);
    }
    static const char *const ed25519[] = {"ed25519", "ed25519.der"};
    for (size_t i = 0; i < 2; i++) {
        void *key = NULL;
        assert_int_equal(key_file_load(path_of(ed25519[i]), KEY_FILE_ED25519, &key, NULL, NULL), 0);
        EVP_PKEY_free(key);
    }
}

static void what_is_no_such_key_is_named(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        enum key_file_kind kind;
        const char *words;
    } rows[] = {
        {"locked", KEY_FILE_P256, "an encrypted private key, but passphrases are not supported"},
        {"locked", KEY_FILE_ED25519, "decrypt it: openssl pkey -in "},
        {"locked.der", KEY_FILE_P256, "an encrypted private key"},
        {"locked-sec1", KEY_FILE_P256, "an encrypted private key"},
        {"pkcs1", KEY_FILE_P256,
         "of type RSA, where P-256 is needed; to generate one, run: openssl genpkey -algorithm EC"},
        {"p384", KEY_FILE_P256, "of type secp384r1, where P-256 is needed"},
        {"ed25519", KEY_FILE_P256, "of type ED25519, where P-256 is needed"},
        {"p256", KEY_FILE_ED25519,
         "of type prime256v1, where Ed25519 is needed; to generate one, run: openssl genpkey"},
        {"public", KEY_FILE_P256, "a public key, where a private key (P-256) is expected"},
        {"ca.pem", KEY_FILE_P256, "a certificate, perhaps damaged, where a private key"},
        {"leaf.der", KEY_FILE_ED25519, "a certificate"},
        {"request", KEY_FILE_P256, "a certificate request"},
        {"archive", KEY_FILE_P256, "a PKCS#12 archive (.p12, .pfx); extract the key: openssl pkcs12 -in "},
        {"openssh", KEY_FILE_ED25519, "a key in OpenSSH's own format"},
        {"rubbish", KEY_FILE_P256, "neither PEM nor DER"},
        {"binary", KEY_FILE_P256, "neither PEM nor DER"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        void *key = NULL;
        struct err err = {0};
        int rc = key_file_load(path_of(rows[i].name), rows[i].kind, &key, NULL, &err);
        if (rc != ERR_CONFIG || strstr(err.text, rows[i].words) == NULL || strstr(err.text, folder) == NULL)
            fail_msg("%s: %s", rows[i].name, err.text);
        assert_null(key);
        assert_int_equal(ERR_peek_error(), 0);
    }
}

static void certificates_are_found(void **state)
{
    (void)state;
    static const char *const leaf[] = {"leaf.pem", "leaf.der", "chain", "upside-down", "with-text", "windows.pem"};
    struct buf first, der;
    struct err err = {0};
    assert_int_equal(identity_cert_load(path_of("leaf.pem"), &first, &err), 0);
    for (size_t i = 0; i < sizeof(leaf) / sizeof(leaf[0]); i++) {
        if (identity_cert_load(path_of(leaf[i]), &der, &err) != 0)
            fail_msg("%s", err.text);
        if (!bytes_equal(buf_view(&der), buf_view(&first)))
            fail_msg("%s: another certificate", leaf[i]);
        buf_done(&der);
    }
    buf_done(&first);
    static const struct {
        const char *name, *words;
    } rows[] = {
        {"strangers", "2 certificates that do not form a chain; keep only the one to use"},
        {"p256", "a private key, perhaps damaged, where a certificate (PEM or DER) is expected"},
        {"p256.der", "a private key"},
        {"locked", "an encrypted private key, where a certificate"},
        {"request", "a certificate request, where a certificate is expected; have its CA sign it"},
        {"bundle", "extract the certificates: openssl pkcs7"},
        {"archive", "extract the certificate: openssl pkcs12"},
        {"rubbish", "neither PEM nor DER"},
        {"binary", "neither PEM nor DER"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        int rc = identity_cert_load(path_of(rows[i].name), &der, &err);
        if (rc != ERR_CONFIG || strstr(err.text, rows[i].words) == NULL || strstr(err.text, folder) == NULL)
            fail_msg("%s: %s", rows[i].name, err.text);
        buf_done(&der);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_form_is_the_same_key),
        cmocka_unit_test(what_is_no_such_key_is_named),
        cmocka_unit_test(certificates_are_found),
    };
    return cmocka_run_group_tests(tests, make, clean);
}
