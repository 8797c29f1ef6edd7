/* Tests which certificates, keys and ciphers a TLS handshake accepts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/fips.h"
#include "tests/lib/parties.h"
#include <dlfcn.h>
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define NODES 40

/* ---- what OpenSSL is asked for, and its clock */

static unsigned chains_built, certificates_parsed;
static time_t ahead_s;

/* Replaces libcrypto's function, so that calls from libssl come here too. */
int X509_verify_cert(X509_STORE_CTX *chain)
{
    int (*real)(X509_STORE_CTX *);
    *(void **)&real = dlsym(RTLD_NEXT, __func__);
    chains_built++;
    X509_STORE_CTX_set_time(chain, 0, time(NULL) + ahead_s);
    return real(chain);
}

X509 *__real_d2i_X509(X509 **x, const unsigned char **der, long len);
X509 *__wrap_d2i_X509(X509 **x, const unsigned char **der, long len);
X509 *__wrap_d2i_X509(X509 **x, const unsigned char **der, long len)
{
    certificates_parsed++;
    return __real_d2i_X509(x, der, len);
}

static const char *only_suite; /* that clients offer; NULL: the usual ones */

void SSL_set_connect_state(SSL *ssl)
{
    void (*real)(SSL *);
    *(void **)&real = dlsym(RTLD_NEXT, __func__);
    if (only_suite != NULL)
        assert_true(SSL_set_ciphersuites(ssl, only_suite) == 1 && SSL_set1_groups_list(ssl, "P-256") == 1);
    real(ssl);
}

/* ---- a handshake in memory */

static void move(struct tls *from, struct tls *to, struct err *to_err)
{
    struct bytes out = tls_outgoing(from);
    if (to_err->code == 0)
        (void)!tls_feed(to, out, to_err);
    tls_sent(from, out.len);
}

struct verdict { /* the server's */
    struct err why;
    struct tls_peer peer; /* without its issuer */
    uint8_t issuer_hash[HASH_LEN];
};

static const struct party *listed; /* the only one whose key the server admits by itself, or NULL */

static bool is_listed(void *arg, const uint8_t key_hash[HASH_LEN])
{
    uint8_t hash[HASH_LEN];
    (void)arg;
    identity_spki_hash(listed->key, hash);
    return memcmp(hash, key_hash, HASH_LEN) == 0;
}

static struct verdict shake(struct tls_context *server_tls, struct tls_context *client_tls, bool admits_guests)
{
    struct tls *server = NULL, *client = NULL;
    struct verdict v = {.why = {0}};
    struct err unheard = {0};
    assert_int_equal(tls_new(server_tls, &server), 0);
    assert_int_equal(tls_new(client_tls, &client), 0);
    if (admits_guests)
        tls_admit_guest(server);
    if (listed != NULL)
        tls_admit_listed(server, is_listed, NULL);
    assert_int_equal(tls_feed(client, BYTES_NONE, NULL), 0);
    while (tls_outgoing(client).len > 0) {
        move(client, server, &v.why);
        move(server, client, &unheard);
    }
    if (v.why.code == 0 && tls_peer(server, &v.peer, &v.why) == 0)
        sha256(v.peer.issuer_der, v.issuer_hash);
    v.peer.issuer_der = BYTES_NONE;
    tls_free(server);
    tls_free(client);
    return v;
}

static struct verdict come(struct tls_context *server_tls, const struct net *n, const struct party *who,
                           bool admits_guests)
{
    struct tls_context *client_tls = make_context(false, who, &n->identity);
    struct verdict v = shake(server_tls, client_tls, admits_guests);
    tls_context_unref(client_tls);
    return v;
}

static void check_taken(struct verdict v, const struct party *leaf, const struct party *issuer)
{
    uint8_t hash[HASH_LEN];
    if (v.why.code != 0)
        fail_msg("%s", v.why.text);
    sha256(buf_view(&leaf->cert), hash);
    assert_memory_equal(v.peer.leaf_hash, hash, HASH_LEN);
    sha256(buf_view(&issuer->cert), hash);
    assert_memory_equal(v.issuer_hash, hash, HASH_LEN);
    assert_false(v.peer.is_guest);
}

static void check_refused(struct verdict v, const char *words)
{
    if (v.why.code != ERR_TLS || strstr(v.why.text, words) == NULL)
        fail_msg("\"%s\" does not say \"%s\"", v.why.text, words);
}

/* ---- a server */

static void a_leaf_is_verified_in_every_handshake(void **state)
{
    (void)state;
    struct net n = make_net(), other = make_net(); /* all names equal */
    struct tls_context *server = make_context(true, &n.node, &n.device_ca);
    struct tls_context *renewed = make_context(true, &n.node, &other.device_ca);
    chains_built = 0;
    for (int i = 0; i < 3; i++)
        check_taken(come(server, &n, &n.device, false), &n.device, &n.device_ca);
    assert_int_equal(chains_built, 2 * 3); /* by both ends */
    for (int i = 0; i < 2; i++) {
        check_refused(come(server, &n, &other.device, false), "we refused the certificate of the client");
        check_refused(come(renewed, &n, &n.device, false), "we refused the certificate of the client");
    }
    tls_context_unref(server);
    tls_context_unref(renewed);
    drop_net(&n);
    drop_net(&other);
}

static void the_dates_of_leaf_and_anchor_are_checked_every_time(void **state)
{
    (void)state;
    struct net n = make_net();
    struct party brief_ca = {.key = n.device_ca.key};
    assert_int_equal(
        identity_self_signed(brief_ca.key, "brief", now_ms() - HOUR, now_ms() + HOUR / 6, &brief_ca.cert, NULL), 0);
    const struct {
        const struct party *ca;
        uint64_t from_ms, until_ms;
        time_t then_s;
        const char *words;
    } rows[] = {
        {&n.device_ca, now_ms() - HOUR, now_ms() + HOUR / 6, 1200, "has expired"},
        {&n.device_ca, now_ms() - HOUR / 6, now_ms() + HOUR, -1200, "not yet valid"},
        {&brief_ca, now_ms() - HOUR, now_ms() + HOUR, 1200, "has expired"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct party leaf = make_leaf_between(rows[i].ca, "w2", true, rows[i].from_ms, rows[i].until_ms);
        struct tls_context *server = make_context(true, &n.node, rows[i].ca);
        check_taken(come(server, &n, &leaf, false), &leaf, rows[i].ca);
        ahead_s = rows[i].then_s;
        struct verdict v = come(server, &n, &leaf, false);
        ahead_s = 0;
        check_refused(v, "we refused the certificate of the client");
        check_refused(v, rows[i].words);
        tls_context_unref(server);
        drop(&leaf);
    }
    buf_done(&brief_ca.cert);
    drop_net(&n);
}

static void a_guest_stays_a_guest(void **state)
{
    (void)state;
    struct net n = make_net();
    struct party guest;
    struct tls_context *server = make_context(true, &n.node, &n.device_ca);
    assert_int_equal(identity_key_new(&guest.key), 0);
    assert_int_equal(identity_guest(guest.key, &guest.cert, NULL), 0);
    for (int i = 0; i < 2; i++)
        assert_true(come(server, &n, &guest, true).peer.is_guest);
    check_refused(come(server, &n, &guest, false), "self-signed");
    tls_context_unref(server);
    drop(&guest);
    drop_net(&n);
}

static void check_only_listed(struct verdict v)
{
    assert_int_equal(v.why.code, 0);
    assert_true(v.peer.is_only_listed && v.peer.needs_inventory && !v.peer.is_guest);
    assert_true(is_listed(NULL, v.peer.key_hash));
}

static void a_listed_key_passes_with_any_certificate(void **state)
{
    (void)state;
    struct net n = make_net(), other = make_net();
    struct party own = {.key = other.device.key};
    struct tls_context *server = make_context(true, &n.node, &n.device_ca);
    assert_int_equal(identity_enrolled(own.key, "web-1", CERTIFICATE_INVENTORY_UNIT, &own.cert, NULL), 0);

    listed = &other.device;
    check_only_listed(come(server, &n, &other.device, false));
    check_only_listed(come(server, &n, &own, true));

    listed = &n.device;
    check_taken(come(server, &n, &n.device, true), &n.device, &n.device_ca);
    check_refused(come(server, &n, &other.device, true), "we refused the certificate of the client");
    check_refused(come(server, &n, &own, false), "self-signed");
    const struct verdict unlisted = come(server, &n, &own, true);
    assert_true(unlisted.peer.is_guest && unlisted.peer.needs_inventory);

    listed = NULL;
    tls_context_unref(server);
    buf_done(&own.cert);
    drop_net(&n);
    drop_net(&other);
}

/* Takes the key. */
static struct party certify(const struct net *n, EVP_PKEY *key)
{
    struct party p = {.key = key};
    X509 *x = identity_cert(buf_view(&n->device.cert));
    uint8_t *der = NULL;
    assert_true(X509_set_pubkey(x, key) == 1 && X509_sign(x, n->device_ca.key, EVP_sha256()) > 0);
    int len = i2d_X509(x, &der);
    buf_init(&p.cert, IDENTITY_CERT_MAX);
    buf_put(&p.cert, BYTES(der, (size_t)len));
    OPENSSL_free(der);
    X509_free(x);
    return p;
}

static void check_spki(EVP_PKEY *key, const uint8_t hash[HASH_LEN])
{
    uint8_t *der = NULL, expected[HASH_LEN];
    int len = i2d_PUBKEY(key, &der);
    sha256(BYTES(der, (size_t)len), expected);
    OPENSSL_free(der);
    assert_memory_equal(hash, expected, HASH_LEN);
}

static void every_kind_of_key_may_come(void **state)
{
    (void)state;
    struct net n = make_net();
    struct tls_context *server = make_context(true, &n.node, &n.device_ca);
    EVP_PKEY *keys[] = {EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256"), EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-384"),
                        EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)2048), EVP_PKEY_Q_keygen(NULL, NULL, "ED25519")};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        struct party leaf = certify(&n, keys[i]);
        struct verdict v = come(server, &n, &leaf, false);
        check_taken(v, &leaf, &n.device_ca);
        check_spki(keys[i], v.peer.key_hash);
        drop(&leaf);
    }
    tls_context_unref(server);
    drop_net(&n);
}

/* A peer that offers nothing else; with P-256, which needs another key manager than X25519. */
static void every_cipher_may_be_offered(void **state)
{
    (void)state;
    static const char *const suites[] = {"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384",
                                         "TLS_CHACHA20_POLY1305_SHA256"};
    struct net n = make_net();
    struct tls_context *server = make_context(true, &n.node, &n.device_ca);
    for (size_t i = 0; i < sizeof(suites) / sizeof(suites[0]) - fips_is_on(); i++) { /* the last is not approved */
        only_suite = suites[i];
        struct verdict v = come(server, &n, &n.device, false);
        only_suite = NULL;
        check_taken(v, &n.device, &n.device_ca);
    }
    tls_context_unref(server);
    drop_net(&n);
}

static void unusual_forms_of_a_key_keep_their_hash(void **state)
{
    (void)state;
    static const char *const rows[][3] = {
        {"P-256", OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT, "compressed"},
        {"P-256", OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT, "hybrid"},
        {"P-256", OSSL_PKEY_PARAM_EC_ENCODING, "explicit"},
        {"secp256k1", OSSL_PKEY_PARAM_EC_ENCODING, "named_curve"},
    };
    struct net n = make_net();
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]) - fips_is_on(); i++) { /* the last is not approved */
        uint8_t hash[HASH_LEN];
        EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", rows[i][0]);
        assert_int_equal(EVP_PKEY_set_utf8_string_param(key, rows[i][1], rows[i][2]), 1);
        identity_spki_hash(key, hash);
        check_spki(key, hash);
        struct party leaf = certify(&n, key);
        assert_int_equal(identity_cert_key_hash(buf_view(&leaf.cert), hash), 0);
        check_spki(key, hash);
        drop(&leaf);
    }
    drop_net(&n);
}

/* ---- a client */

static void a_client_parses_the_anchor_that_is_named(void **state)
{
    (void)state;
    struct net n = make_net();
    struct party others[NODES];
    struct bytes anchors[NODES + 1] = {[NODES] = buf_view(&n.identity.cert)};
    for (int i = 0; i < NODES; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "n1%d", i);
        others[i] = make_ca(name);
        anchors[i] = buf_view(&others[i].cert);
    }
    const struct tls_settings s = {
        .leaf_der = buf_view(&n.device.cert), .leaf_key = n.device.key, .anchors = anchors, .anchor_count = NODES + 1};
    struct tls_context *server = make_context(true, &n.node, &n.device_ca), *client = NULL;
    certificates_parsed = 0;
    assert_int_equal(tls_context_new(&s, &client, NULL), 0);
    for (int i = 0; i < NODES; i++)
        drop(&others[i]); /* it has copies */
    check_taken(shake(server, client, false), &n.device, &n.device_ca);
    assert_int_equal(certificates_parsed, 2); /* its own and n1's */
    tls_context_unref(client);
    tls_context_unref(server);
    drop_net(&n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leaf_is_verified_in_every_handshake),
        cmocka_unit_test(the_dates_of_leaf_and_anchor_are_checked_every_time),
        cmocka_unit_test(a_guest_stays_a_guest),
        cmocka_unit_test(a_listed_key_passes_with_any_certificate),
        cmocka_unit_test(every_kind_of_key_may_come),
        cmocka_unit_test(every_cipher_may_be_offered),
        cmocka_unit_test(unusual_forms_of_a_key_keep_their_hash),
        cmocka_unit_test(a_client_parses_the_anchor_that_is_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
