/* key_file_test: keys and certificates are read in all common formats, and other files are refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/macros.h"
#include "common/base/yaml.h"
#include "common/crypto/key_file.h"
#include "common/net/identity.h"
#include "tests/lib/fips.h"
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define WITHOUT_FIPS "OPENSSL_CONF=/dev/null "

static char folder[] = "/tmp/key_file-test-XXXXXX";

/* The stock tool makes the files, as people do: other people's programs write what ours must read. */
static void run(const char *command)
{
    char line[600];
    (void)snprintf(line, sizeof(line), "cd %s && umask 077 && exec 2>/dev/null; %s", folder, command);
    if (system(line) != 0) /* NOLINT(bugprone-command-processor) */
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
    run(WITHOUT_FIPS "openssl ec -in p256 -aes256 -passout pass:x -out locked-sec1");
    run(WITHOUT_FIPS "openssl pkcs8 -topk8 -in p256 -v1 PBE-SHA1-3DES -passout pass:x -out locked-3des");
    run(WITHOUT_FIPS "openssl pkcs8 -topk8 -in p256 -scrypt -passout pass:x -out locked-scrypt");
    run("openssl pkcs8 -topk8 -in ed25519 -passout pass:x -out locked-ed25519");
    run("(printf '\\357\\273\\277'; sed 's/$/\\r/' locked-sec1) >locked-windows");
    run("openssl ec -in p256 -conv_form compressed -out compressed");
    run("openssl ec -in p256 -no_public -out no-public");
    run("openssl ecparam -name prime256v1 | cat - sec1 >with-parameters");
    run("openssl ecparam -name prime256v1 -outform DER -out parameters.der");
    run("openssl pkey -in p256 -text -out text-after");
    run("sed 's/$/ \\t/' p256 >blanks; sed 's/$/\\r\\r/' p256 >twice; head -c -1 p256 >no-newline");
    run("echo | cat p256.der - >newline.der; sed 3d p256 >damaged");
    run("openssl genrsa -traditional -out pkcs1 2048");
    run("openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-384 -out p384");
    run("openssl pkey -in p256 -pubout -out public");
    run("openssl pkey -in p256 -pubout -outform DER -out public.der");
    run("(printf '\\357\\273\\277'; sed 's/$/\\r/' public) >public-windows; echo title | cat - public >public-title");
    run("openssl rsa -in pkcs1 -RSAPublicKey_out -out public-pkcs1");
    run("openssl rsa -in pkcs1 -RSAPublicKey_out -outform DER -out public-pkcs1.der");
    run("openssl rsa -in pkcs1 -traditional -outform DER -out pkcs1.der");
    run("openssl req -x509 -new -key p256 -subj /CN=ca -days 9 -out ca.pem");
    run("openssl req -new -key p384 -subj /CN=leaf -out request");
    run("openssl x509 -req -in request -CA ca.pem -CAkey p256 -CAcreateserial -days 9 -out leaf.pem");
    run("openssl req -x509 -new -key p384 -subj /CN=stranger -days 9 -out stranger.pem");
    run("openssl x509 -in leaf.pem -outform DER -out leaf.der");
    run(WITHOUT_FIPS "openssl pkcs12 -export -inkey p256 -in ca.pem -passout pass:x -out archive");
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

static const char *passphrase; /* NULL: there is no terminal */
static unsigned asked_count;

static int ask(const char *path, struct secret **ret, struct err *err)
{
    asked_count++;
    if (passphrase == NULL)
        return err_set(err, ERR_USAGE, "%s: no terminal", path);
    return secret_copy(bytes_str(passphrase), ret);
}

static int load(const char *name, enum key_file_kind kind, const char *typed, void **ret, struct err *err)
{
    passphrase = typed;
    asked_count = 0;
    int rc = key_file_load_asking(path_of(name), kind, ask, ret, NULL, err);
    assert_int_equal(asked_count, strncmp(name, "locked", 6) == 0);
    assert_int_equal(ERR_peek_error(), 0);
    return rc;
}

static void assert_same_key(enum key_file_kind kind, const char *const *names, size_t count)
{
    void *first = NULL;
    assert_int_equal(key_file_load(path_of(names[0]), kind, &first, NULL, NULL), 0);
    for (size_t i = 0; i < count; i++) {
        void *key = NULL;
        struct err err = {0};
        if (load(names[i], kind, "x", &key, &err) != 0)
            fail_msg("%s", err.text);
        assert_int_equal(EVP_PKEY_eq(first, key), 1);
        EVP_PKEY_free(key);
    }
    EVP_PKEY_free(first);
}

static void every_form_is_the_same_key(void **state)
{
    (void)state;
    static const char *const p256[] = {"p256",       "sec1",      "p256.der",        "sec1.der", "newline.der",
                                       "compressed", "no-public", "with-parameters", "both",     "bag",
                                       "text-after", "windows",   "blanks",          "twice",    "no-newline",
                                       "locked",     "locked.der"};
    static const char *const not_approved[] = {"p256", "locked-sec1", "locked-3des", "locked-scrypt", "locked-windows"};
    static const char *const ed25519[] = {"ed25519", "ed25519.der", "locked-ed25519"};
    assert_same_key(KEY_FILE_P256, p256, COUNT_OF(p256));
    if (!fips_is_on())
        assert_same_key(KEY_FILE_P256, not_approved, COUNT_OF(not_approved));
    assert_same_key(KEY_FILE_ED25519, ed25519, COUNT_OF(ed25519));
}

static void a_wrong_passphrase_is_told_from_a_wrong_file(void **state)
{
    (void)state;
    static const char *const names[] = {"locked", "locked.der", "locked-sec1"};
    for (size_t i = 0; i < COUNT_OF(names) - fips_is_on(); i++) { /* the last needs MD5 */
        void *key = NULL;
        struct err err = {0};
        assert_int_equal(load(names[i], KEY_FILE_P256, "y", &key, &err), ERR_CONFIG);
        assert_non_null(strstr(err.text, "the passphrase is wrong"));
        assert_int_equal(load(names[i], KEY_FILE_ED25519, "x", &key, &err), ERR_CONFIG);
        assert_non_null(strstr(err.text, "of type prime256v1, where Ed25519 is needed"));
        assert_int_equal(load(names[i], KEY_FILE_P256, NULL, &key, &err), ERR_USAGE);
        assert_non_null(strstr(err.text, "no terminal"));
        assert_int_equal(key_file_load(path_of(names[i]), KEY_FILE_P256, &key, NULL, &err), ERR_CONFIG);
        assert_non_null(strstr(err.text, "passphrases are not supported for this key; decrypt it: openssl pkey -in "));
        assert_null(key);
    }
}

static void assert_refused(const char *name, const char *words)
{
    void *key = NULL;
    struct err err = {0};
    int rc = load(name, KEY_FILE_P256, "x", &key, &err);
    if (rc != ERR_CONFIG || strstr(err.text, words) == NULL || strstr(err.text, folder) == NULL)
        fail_msg("%s: %s", name, err.text);
    assert_null(key);
}

static void what_is_no_such_key_is_refused(void **state)
{
    (void)state;
    assert_refused("pkcs1", "of type RSA, where P-256 is needed; to generate one, run: openssl genpkey -algorithm EC");
    assert_refused("pkcs1.der", "of type RSA, where P-256 is needed");
    assert_refused("p384", "of type secp384r1, where P-256 is needed");
    assert_refused("ed25519", "of type ED25519, where P-256 is needed");

    static const char *const others[] = {
        "public",  "public.der", "public-pkcs1.der", "parameters.der", "ca.pem",  "leaf.der", "request",
        "archive", "openssh",    "damaged",          "utf16",          "rubbish", "binary"};
    for (size_t i = 0; i < COUNT_OF(others); i++)
        assert_refused(others[i], "not a private key in DER, or in PEM that is saved as UTF-8");
}

static void only_public_keys_are_read_as_such(void **state)
{
    (void)state;
    static const char *const good[] = {"public", "public.der", "public-windows", "public-title", "public-pkcs1"};
    static const char *const bad[] = {"p256",      "p256.der", "sec1",           "sec1.der", "pkcs1",
                                      "pkcs1.der", "locked",   "parameters.der", "ca.pem",   "rubbish"};
    enum key_type type;
    uint8_t public[KEY_TYPE_PUBLIC_MAX];
    for (size_t i = 0; i < COUNT_OF(good); i++)
        if (key_file_public(path_of(good[i]), &type, public, NULL) != 0)
            fail_msg("%s", good[i]);
    for (size_t i = 0; i < COUNT_OF(bad); i++)
        if (key_file_public(path_of(bad[i]), &type, public, NULL) != ERR_CONFIG)
            fail_msg("%s", bad[i]);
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
        {"p256", "not a certificate in DER, or in PEM"},
        {"p256.der", "not a certificate in DER, or in PEM"},
        {"locked", "not a certificate in DER, or in PEM"},
        {"request", "not a certificate in DER, or in PEM"},
        {"bundle", "not a certificate in DER, or in PEM"},
        {"archive", "not a certificate in DER, or in PEM"},
        {"binary", "not a certificate in DER, or in PEM"},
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
        cmocka_unit_test(a_wrong_passphrase_is_told_from_a_wrong_file),
        cmocka_unit_test(what_is_no_such_key_is_refused),
        cmocka_unit_test(only_public_keys_are_read_as_such),
        cmocka_unit_test(certificates_are_found),
    };
    return cmocka_run_group_tests(tests, make, clean);
}
