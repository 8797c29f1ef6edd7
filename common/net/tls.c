/* tls: one SSL object between two memory BIOs, with our one set of parameters.
 *
 * OpenSSL builds the chain (trust_store.h): a verification of our own is no faster and loses the checks of
 * key usage and EKU. An anchor ends the chain even if it is not self-signed, so a device CA may
 * be a company's intermediate without the company's root being trusted.
 *
 * Handshakes run on the caller's loop (about 1 ms of CPU at each end). Nothing here depends on
 * the loop, so a worker could do them. */
#include "common/net/tls.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/net/alpn.h"
#include "common/net/certificate.h"
#include "common/net/identity.h"
#include "common/net/trust_store.h"
#include "common/walk/context.h"
#include <assert.h>
#include <openssl/buffer.h>
#include <openssl/err.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#define KEY_UPDATES_MAX 16 /* of the peer on one connection: ours live for a few requests and need none */
#define HYBRID_GROUP "X25519MLKEM768"
#define PEER_CHAIN_MAX 8192    /* bytes of certificates a peer may send: one is expected */
#define NONCE_EXTENSION 0xff45 /* in the range for private use (RFC 8446 §11) */

struct tls_context {
    SSL_CTX *ssl;
    struct trust_store *trust;
    bool server;
    atomic_uint references;
    uint8_t key_hash[HASH_LEN], leaf_hash[HASH_LEN];
};

struct tls {
    struct tls_context *context;
    SSL *ssl;
    BIO *in, *out;               /* owned by ssl */
    unsigned key_updates, level; /* level: 0 until the handshake is over */
    uint8_t *issuer;             /* DER, made by tls_peer */
    int issuer_len;
    bool offers_nonce, has_nonce;
    bool admits_guest, is_only_listed;
    bool (*is_listed)(void *arg, const uint8_t key_hash[HASH_LEN]); /* may be NULL */
    void *listed_arg;
    uint8_t nonce[NONCE_LEN];
};

/* ---- words for OpenSSL's reasons */

struct reason {
    int code;
    const char *text; /* %s: "the client" or "the node" */
};

/* Alerts that the peer sent: it refused us. */
static const struct reason refusals[] = {
    {SSL_R_TLSV1_ALERT_UNKNOWN_CA, "%s refused our certificate: it does not know the issuer (compare the roster's "
                                   "identity or the root's device CA)"},
    {SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED,
     "%s refused our certificate: it has expired by the peer's clock (renew it, or check both clocks)"},
    {SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED, "%s refused our certificate: revoked"},
    {SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE,
     "%s refused our certificate: its key usage does not allow this side of a connection"},
    {SSL_R_SSLV3_ALERT_BAD_CERTIFICATE, "%s refused our certificate: bad certificate (check its validity period)"},
    {SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN, "%s refused our certificate"},
    {SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED, "%s refused us: it asks for a certificate and we have none"},
    {SSL_R_TLSV1_ALERT_ACCESS_DENIED, "%s refused our certificate: access denied"},
    {SSL_R_TLSV1_ALERT_DECRYPT_ERROR, "%s refused our certificate: its signature is invalid"},
    {SSL_R_TLSV1_ALERT_PROTOCOL_VERSION, "%s refused us: it does not speak TLS 1.3"},
    {SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE, "%s refused us: no common key exchange or signature"},
};

/* What we ourselves refuse. */
static const struct reason ours[] = {
    {SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE, "we refused %s: it sent no certificate"},
    {SSL_R_UNSUPPORTED_PROTOCOL, "we refused %s: it does not speak TLS 1.3"},
    {SSL_R_NO_SUITABLE_KEY_SHARE, "we refused %s: it offers neither X25519 nor P-256"},
    {SSL_R_NO_SHARED_GROUPS, "we refused %s: it offers neither X25519 nor P-256"},
    {SSL_R_EXCESSIVE_MESSAGE_SIZE, "we refused %s: it sent more than one certificate"},
    {SSL_R_WRONG_VERSION_NUMBER, "%s does not speak TLS"},
    {SSL_R_HTTP_REQUEST, "%s sent HTTP instead of TLS"},
    {SSL_R_BAD_SIGNATURE, "we refused %s: its handshake signature is invalid"},
};

/* What a load balancer without a backend sends, or a node in trouble. None of it is a verdict on a certificate. */
static const int outages[] = {
    SSL_R_WRONG_VERSION_NUMBER,
    SSL_R_PACKET_LENGTH_TOO_LONG,
    SSL_R_BAD_RECORD_TYPE,
    SSL_R_UNEXPECTED_RECORD,
    SSL_R_UNEXPECTED_MESSAGE,
    SSL_R_HTTP_REQUEST,
    SSL_R_DECRYPTION_FAILED_OR_BAD_RECORD_MAC,
    SSL_R_TLSV1_ALERT_INTERNAL_ERROR,
    SSL_R_TLSV1_ALERT_USER_CANCELLED,
    SSL_R_TLSV1_UNRECOGNIZED_NAME,
    SSL_R_SSLV3_ALERT_BAD_RECORD_MAC,
};

static bool is_outage(int code)
{
    for (size_t i = 0; i < sizeof(outages) / sizeof(outages[0]); i++)
        if (outages[i] == code)
            return true;
    return false;
}

static const char *find_reason(const struct reason *table, size_t count, int code)
{
    for (size_t i = 0; i < count; i++)
        if (table[i].code == code)
            return table[i].text;
    return NULL;
}

#define FIND(table, code) find_reason((table), sizeof(table) / sizeof((table)[0]), (code))

static const char *peer_word(const struct tls *t)
{
    return t->context->server ? "the client" : "the node";
}

static int say(struct err *err, const char *text, const char *peer)
{
    const char *mark = strstr(text, "%s");
    assert(mark != NULL);
    return err_set(err, ERR_TLS, "%.*s%s%s", (int)(mark - text), text, peer, mark + 2);
}

/* What we did not verify. */
static int explain_refusal(struct tls *t, struct err *err)
{
    long code = SSL_get_verify_result(t->ssl);
    bool is_late = code == X509_V_ERR_CERT_NOT_YET_VALID || code == X509_V_ERR_CERT_HAS_EXPIRED;
    const STACK_OF(X509) *chain = is_late ? SSL_get0_verified_chain(t->ssl) : NULL;
    uint64_t now = clock_system_now_ms(), from, to;
    bool has_times = !t->context->server && chain != NULL && sk_X509_num(chain) > 0 &&
                     certificate_times_of(sk_X509_value(chain, 0), &from, &to) == 0;
    if (has_times && (now < from || now > to)) {
        return err_set(
            err, ERR_CLOCK,
            "the node's certificate %s by this host's clock, which says %s. The node's clock said %s when it "
            "last renewed it, as it does every day: set the clock that is wrong, and wait five minutes%s",
            now < from ? "is not valid yet" : "has expired", time_text(now).text, time_text(from).text,
            now < from ? "" : ". If both are right, check that node's HSM and disk, which a renewal needs");
    }
    return err_set(err, ERR_TLS, "we refused the certificate of %s: %s", peer_word(t),
                   X509_verify_cert_error_string(code));
}

static bool are_we_guest(const struct tls *t)
{
    X509 *own = SSL_get_certificate(t->ssl);
    return !t->context->server && own != NULL && (X509_get_extension_flags(own) & (EXFLAG_SS | EXFLAG_CA)) == EXFLAG_SS;
}

/* Takes the first error of OpenSSL's queue and empties it. */
static int explain(struct tls *t, struct err *err)
{
    unsigned long e = ERR_peek_error();
    int code = ERR_GET_REASON(e);
    const char *detail = ERR_reason_error_string(e);
    const char *text = FIND(refusals, code);
    text = text != NULL ? text : FIND(ours, code);
    if (code == SSL_R_TLSV1_ALERT_UNKNOWN_CA && are_we_guest(t))
        text = "%s refused our certificate: it is self-signed, and none of the node's current policies admits guests "
               "(enrol this workload, and name its `device` in client.yaml)";
    int rc;
    if (text != NULL)
        rc = say(err, text, peer_word(t));
    else if (code == SSL_R_CERTIFICATE_VERIFY_FAILED)
        rc = explain_refusal(t, err);
    else if (code > SSL_AD_REASON_OFFSET)
        rc = err_set(err, ERR_TLS, "%s ended the handshake or connection: %s", peer_word(t),
                     detail != NULL ? detail : "alert");
    else
        rc = err_set(err, ERR_TLS, "connection with %s: %s", peer_word(t), detail != NULL ? detail : "protocol error");
    ERR_clear_error();
    if (t->context->server || !is_outage(code))
        return rc;

    return err_recode(err, ERR_UNAVAILABLE);
}

/* SSL_get_error needs an empty queue. To look is much cheaper than to clear. */
static void forget_errors(void)
{
    if (ERR_peek_error() != 0)
        ERR_clear_error();
}

/* After an SSL call that did not succeed: 0 means that it waits for bytes. */
static int outcome(struct tls *t, int ssl_rc, struct err *err)
{
    switch (SSL_get_error(t->ssl, ssl_rc)) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
        forget_errors();
        return 0;
    case SSL_ERROR_ZERO_RETURN:
        forget_errors();
        return err_set(err, ERR_CLOSED, "%s closed the connection", peer_word(t));
    default:
        return explain(t, err);
    }
}

/* ---- context */

/* Tests only: whoever comes is believed. */
static int any_certificate([[maybe_unused]] int ok, X509_STORE_CTX *store)
{
    X509_STORE_CTX_set_error(store, X509_V_OK);
    return 1;
}

static int on_offer(SSL *, const unsigned char **ret, unsigned char *ret_len, const unsigned char *offer, unsigned len,
                    void *)
{
    struct bytes name = alpn_choose(BYTES(offer, len));
    *ret = name.p;
    *ret_len = (unsigned char)name.len;
    return name.len > 0 ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

static bool negotiate_levels(SSL_CTX *c)
{
    CLEANUP(buf_done) struct buf offer;
    buf_init(&offer, ALPN_OFFER_MAX);
    alpn_offer(&offer);
    SSL_CTX_set_alpn_select_cb(c, on_offer, NULL);
    return buf_ok(&offer) && SSL_CTX_set_alpn_protos(c, offer.p, (unsigned)offer.len) == 0;
}

/* The client sends the extension empty. OpenSSL calls the server only if it did. */
static int on_write_nonce(SSL *ssl, [[maybe_unused]] unsigned type, unsigned context, const unsigned char **ret,
                          size_t *ret_len, [[maybe_unused]] X509 *certificate, [[maybe_unused]] size_t position,
                          [[maybe_unused]] int *ret_alert, [[maybe_unused]] void *arg)
{
    struct tls *t = SSL_get_app_data(ssl);
    *ret = t->nonce;
    *ret_len = context == SSL_EXT_CLIENT_HELLO ? 0 : NONCE_LEN;
    if (context == SSL_EXT_CLIENT_HELLO)
        return 1;
    t->has_nonce = t->offers_nonce && RAND_bytes(t->nonce, NONCE_LEN) == 1;
    return t->has_nonce;
}

static int on_read_nonce(SSL *ssl, [[maybe_unused]] unsigned type, unsigned context, const unsigned char *data,
                         size_t len, [[maybe_unused]] X509 *certificate, [[maybe_unused]] size_t position,
                         int *ret_alert, [[maybe_unused]] void *arg)
{
    *ret_alert = SSL_AD_DECODE_ERROR;
    if (context == SSL_EXT_CLIENT_HELLO)
        return len == 0;
    if (len == NONCE_LEN)
        tls_replace_nonce(SSL_get_app_data(ssl), data);
    return len == NONCE_LEN;
}

static bool exchange_nonce(SSL_CTX *c)
{
    const unsigned places = SSL_EXT_TLS1_3_ONLY | SSL_EXT_CLIENT_HELLO | SSL_EXT_TLS1_3_ENCRYPTED_EXTENSIONS;
    return SSL_CTX_add_custom_ext(c, NONCE_EXTENSION, places, on_write_nonce, NULL, NULL, on_read_nonce, NULL) == 1;
}

/* OpenSSL refuses a list with a group that it lacks. The hybrid group needs 3.5, and that release's FIPS provider has
 * it without the plain X25519. A server prefers the groups before the slash. A client sends a key share for each group
 * with a star, so a peer without the hybrid costs no further round trip. Source: SSL_CTX_set1_groups_list(3). */
static bool set_groups(SSL_CTX *c)
{
    static const char *const lists[] = {"*" HYBRID_GROUP "/*X25519:P-256", "X25519:P-256", "*" HYBRID_GROUP "/*P-256",
                                        "P-256"};
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        if (SSL_CTX_set1_groups_list(c, lists[i]) == 1)
            return true;
        ERR_clear_error();
    }
    return false;
}

static bool set_parameters(SSL_CTX *c, bool server)
{
    SSL_CTX_set_options(c, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    SSL_CTX_set_session_cache_mode(c, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(c, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                            SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_verify(c, SSL_VERIFY_PEER | (mutant("NO_CERT") ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT),
                       mutant("ANY_CERT") ? any_certificate : trust_store_on_verify);
    SSL_CTX_set_verify_depth(c, 1);
    SSL_CTX_set_max_cert_list(c, PEER_CHAIN_MAX);
    return SSL_CTX_set_min_proto_version(c, mutant("TLS12") ? TLS1_2_VERSION : TLS1_3_VERSION) == 1 &&
           SSL_CTX_set_max_proto_version(c, TLS1_3_VERSION) == 1 && set_groups(c) &&
           SSL_CTX_set_num_tickets(c, 0) == 1 && SSL_CTX_set_max_early_data(c, 0) == 1 &&
           SSL_CTX_set_recv_max_early_data(c, 0) == 1 &&
           X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(c), X509_V_FLAG_PARTIAL_CHAIN) == 1 &&
           X509_VERIFY_PARAM_set_purpose(SSL_CTX_get0_param(c),
                                         server ? X509_PURPOSE_SSL_CLIENT : X509_PURPOSE_SSL_SERVER) == 1;
}

static int use_leaf(struct tls_context *c, const struct tls_settings *s, struct err *err)
{
    X509 *leaf = identity_cert(s->leaf_der);
    bool ok = leaf != NULL && s->leaf_key != NULL && SSL_CTX_use_certificate(c->ssl, leaf) == 1 &&
              SSL_CTX_use_PrivateKey(c->ssl, s->leaf_key) == 1 && SSL_CTX_check_private_key(c->ssl) == 1 &&
              identity_x509_key_hash(leaf, c->key_hash) == 0;
    X509_free(leaf);
    ERR_clear_error();
    if (!ok)
        return err_set(err, ERR_TLS, "our own certificate and key do not match");
    sha256(s->leaf_der, c->leaf_hash);
    return 0;
}

static int explain_setup(struct err *err)
{
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    return err_set(err, ERR_CONFIG, "this host's OpenSSL offers no TLS 1.3 with P-256 (%s); check its openssl.cnf",
                   reason != NULL ? reason : "unknown group");
}

int tls_context_new(const struct tls_settings *s, struct tls_context **ret, struct err *err)
{
    struct tls_context *c = calloc(1, sizeof(*c));
    if (c == NULL)
        return err_set(err, ERR_NOMEM, "TLS context");
    atomic_init(&c->references, 1);
    c->server = s->server;
    c->ssl = SSL_CTX_new(s->server ? TLS_server_method() : TLS_client_method());
    int rc = 0;
    if (c->ssl == NULL || !set_parameters(c->ssl, s->server) || !negotiate_levels(c->ssl) || !exchange_nonce(c->ssl))
        rc = explain_setup(err);
    ERR_clear_error();
    if (rc == 0 && s->any_server && !s->server)
        SSL_CTX_set_verify(c->ssl, SSL_VERIFY_NONE, NULL);
    if (rc == 0 && !s->anonymous)
        rc = use_leaf(c, s, err);
    if (rc == 0)
        rc = trust_store_new(c->ssl, s->server, s->anchors, s->anchor_count, s->identity_count, &c->trust, err);
    if (rc != 0) {
        tls_context_unref(c);
        return rc;
    }
    *ret = c;
    return 0;
}

int tls_context_toward(const struct tls_context *c, struct bytes anchor, struct tls_context **ret, struct err *err)
{
    uint8_t *leaf = NULL;
    int len = i2d_X509(SSL_CTX_get0_certificate(c->ssl), &leaf);
    if (len <= 0)
        return err_set(err, ERR_NOMEM, "TLS context");
    const struct tls_settings s = {
        .leaf_der = BYTES(leaf, (size_t)len),
        .leaf_key = SSL_CTX_get0_privatekey(c->ssl),
        .anchors = &anchor,
        .anchor_count = 1,
    };
    int rc = tls_context_new(&s, ret, err);
    OPENSSL_free(leaf);
    return rc;
}

void tls_context_ignore_dates(struct tls_context *c)
{
    (void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(c->ssl), X509_V_FLAG_NO_CHECK_TIME);
}

struct tls_context *tls_context_ref(struct tls_context *c)
{
    atomic_fetch_add(&c->references, 1);
    return c;
}

void tls_context_unref(struct tls_context *c)
{
    if (c == NULL || atomic_fetch_sub(&c->references, 1) != 1)
        return;
    SSL_CTX_free(c->ssl);
    trust_store_free(c->trust);
    free(c);
}

void tls_own_key_hash(const struct tls_context *c, uint8_t ret[HASH_LEN])
{
    memcpy(ret, c->key_hash, HASH_LEN);
}

void tls_own_leaf_hash(const struct tls_context *c, uint8_t ret[HASH_LEN])
{
    memcpy(ret, c->leaf_hash, HASH_LEN);
}

/* ---- one connection */

static BIO *new_bio(void)
{
    BIO *b = BIO_new(BIO_s_mem());
    if (b != NULL)
        (void)BIO_set_mem_eof_return(b, -1); /* empty means "later", not "end" */
    return b;
}

/* A memory BIO keeps room for the longest message that ever went through it, which an idle connection does not need. */
static void shrink(BIO *b)
{
    BUF_MEM *room = NULL;
    if (BIO_ctrl_pending(b) > 0 || BIO_get_mem_ptr(b, &room) != 1 || room->max == 0)
        return;
    BUF_MEM *none = BUF_MEM_new();
    if (none != NULL)
        (void)BIO_set_mem_buf(b, none, BIO_CLOSE);
}

/* Each key update costs its receiver a derivation, and an answer if the sender likes: a peer that floods us is cut off.
 */
static void on_tls_message(int written, [[maybe_unused]] int version, int type, const void *data, size_t len, SSL *,
                           void *arg)
{
    struct tls *t = arg;
    if (written == 0 && type == SSL3_RT_HANDSHAKE && len > 0 && *(const uint8_t *)data == SSL3_MT_KEY_UPDATE)
        t->key_updates++;
    if (t->key_updates > KEY_UPDATES_MAX && !mutant("KEY_UPDATES"))
        (void)BIO_reset(t->in); /* else SSL_read would first work through all of the flood that arrived at once */
}

int tls_new(struct tls_context *c, struct tls **ret)
{
    struct tls *t = calloc(1, sizeof(*t));
    if (t == NULL)
        return ERR_NOMEM;
    t->context = tls_context_ref(c);
    t->ssl = SSL_new(c->ssl);
    t->in = new_bio();
    t->out = new_bio();
    if (t->ssl == NULL || t->in == NULL || t->out == NULL || SSL_set_app_data(t->ssl, t) != 1) {
        BIO_free(t->in);
        BIO_free(t->out);
        tls_free(t);
        ERR_clear_error();
        return ERR_NOMEM;
    }
    SSL_set_bio(t->ssl, t->in, t->out);
    SSL_set_msg_callback(t->ssl, on_tls_message);
    SSL_set_msg_callback_arg(t->ssl, t);
    if (c->server)
        SSL_set_accept_state(t->ssl);
    else
        SSL_set_connect_state(t->ssl);
    *ret = t;
    return 0;
}

/* OpenSSL would go on to verify any further certificates that the client has sent, with keys of the client's choice. */
static bool has_listed_key(const struct tls *t, X509_STORE_CTX *store)
{
    uint8_t hash[HASH_LEN];
    if (t->is_listed == NULL || sk_X509_num(X509_STORE_CTX_get0_untrusted(store)) > 1)
        return false;
    return identity_x509_key_hash(X509_STORE_CTX_get0_cert(store), hash) == 0 && t->is_listed(t->listed_arg, hash);
}

/* The error stays as the result, and marks the guest. Other keys could cost far more to verify. */
static int on_client_certificate(int ok, X509_STORE_CTX *store)
{
    struct tls *t = SSL_get_app_data(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
    const EVP_PKEY *key = X509_get0_pubkey(X509_STORE_CTX_get0_cert(store));
    ok = mutant("ANY_CERT") ? any_certificate(ok, store) : trust_store_on_verify(ok, store);
    if (ok == 1 || key == NULL || !identity_key_is_p256(key))
        return ok;
    if (!has_listed_key(t, store))
        return t->admits_guest && X509_STORE_CTX_get_error(store) == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT;

    t->is_only_listed = true;
    ERR_clear_error();
    return 1;
}

void tls_admit_guest(struct tls *t)
{
    assert(t->context->server);
    t->admits_guest = true;
    SSL_set_verify(t->ssl, SSL_get_verify_mode(t->ssl), on_client_certificate);
}

void tls_admit_listed(struct tls *t, bool (*is_listed)(void *arg, const uint8_t key_hash[HASH_LEN]), void *arg)
{
    assert(t->context->server);
    t->is_listed = is_listed;
    t->listed_arg = arg;
    SSL_set_verify(t->ssl, SSL_get_verify_mode(t->ssl), on_client_certificate);
}

void tls_offer_nonce(struct tls *t)
{
    assert(t->context->server);
    t->offers_nonce = true;
}

void tls_free(struct tls *t)
{
    if (t == NULL)
        return;
    SSL_free(t->ssl); /* and both BIOs */
    OPENSSL_free(t->issuer);
    tls_context_unref(t->context);
    free(t);
}

static unsigned agreed_level(const struct tls *t)
{
    const unsigned char *name = NULL;
    unsigned len = 0;
    SSL_get0_alpn_selected(t->ssl, &name, &len);
    return alpn_level(BYTES(name, len));
}

int tls_feed(struct tls *t, struct bytes from_peer, struct err *err)
{
    if (from_peer.len > INT32_MAX)
        return err_set(err, ERR_TOO_LONG, "too much at once");
    if (from_peer.len > 0 && BIO_write(t->in, from_peer.p, (int)from_peer.len) != (int)from_peer.len) {
        ERR_clear_error();
        return err_set(err, ERR_NOMEM, "out of memory");
    }
    if (SSL_is_init_finished(t->ssl))
        return 0;
    forget_errors();
    int rc = SSL_do_handshake(t->ssl);
    if (rc != 1)
        return outcome(t, rc, err);
    t->level = agreed_level(t);
    return 0;
}

bool tls_ready(const struct tls *t)
{
    return SSL_is_init_finished(t->ssl) == 1;
}

int tls_read(struct tls *t, uint8_t *out, size_t out_len, size_t *ret_len, struct err *err)
{
    *ret_len = 0;
    if (!tls_ready(t))
        return 0;
    forget_errors();
    int rc = SSL_read_ex(t->ssl, out, out_len, ret_len);
    if (t->key_updates > KEY_UPDATES_MAX && !mutant("KEY_UPDATES")) {
        *ret_len = 0;
        ERR_clear_error();
        return err_set(err, ERR_TLS, "we refused %s: it changes its keys too often", peer_word(t));
    }
    if (rc == 1)
        return 0;
    rc = outcome(t, rc, err);
    shrink(t->in);
    return rc;
}

/* The outgoing BIO takes everything, so a write never waits. */
int tls_write(struct tls *t, struct bytes plain, struct err *err)
{
    if (!tls_ready(t))
        return err_set(err, ERR_TLS, "the handshake is not finished");
    forget_errors();
    while (plain.len > 0) {
        size_t n = 0;
        int rc = SSL_write_ex(t->ssl, plain.p, plain.len, &n);
        if (rc != 1) {
            rc = outcome(t, rc, err);
            return rc != 0 ? rc : err_set(err, ERR_TLS, "the connection with %s does not accept data", peer_word(t));
        }
        plain = BYTES(plain.p + n, plain.len - n);
    }
    return 0;
}

struct bytes tls_outgoing(struct tls *t)
{
    char *p = NULL;
    long len = BIO_get_mem_data(t->out, &p);
    return len > 0 ? BYTES(p, (size_t)len) : BYTES_NONE;
}

void tls_sent(struct tls *t, size_t n)
{
    char drop[4096];
    if (n == tls_outgoing(t).len) {
        (void)BIO_reset(t->out);
        shrink(t->out);
        return;
    }
    while (n > 0) {
        int got = BIO_read(t->out, drop, n < sizeof(drop) ? (int)n : (int)sizeof(drop));
        assert(got > 0); /* n is at most what tls_outgoing showed */
        n -= (size_t)got;
    }
}

void tls_close(struct tls *t)
{
    forget_errors();
    if (tls_ready(t))
        (void)SSL_shutdown(t->ssl);
    forget_errors();
}

/* ---- who is it */

unsigned tls_level(const struct tls *t)
{
    return t->level != 0 ? t->level : agreed_level(t);
}

int tls_exporter(struct tls *t, const uint8_t nonce[32], uint8_t ret[32])
{
    static const char label[] = EXPORTER_LABEL;
    ERR_clear_error();
    if (tls_ready(t) && SSL_export_keying_material(t->ssl, ret, 32, label, sizeof(label) - 1, nonce, 32, 1) == 1)
        return 0;
    ERR_clear_error();
    return ERR_TLS;
}

bool tls_is_hybrid(const struct tls *t)
{
    const char *group = tls_ready(t) ? SSL_group_to_name(t->ssl, (int)SSL_get_negotiated_group(t->ssl)) : NULL;
    return group != NULL && strcmp(group, HYBRID_GROUP) == 0;
}

const uint8_t *tls_nonce(const struct tls *t)
{
    return t->has_nonce ? t->nonce : NULL;
}

void tls_replace_nonce(struct tls *t, const uint8_t nonce[TLS_NONCE_LEN])
{
    memcpy(t->nonce, nonce, NONCE_LEN);
    t->has_nonce = true;
}

/* For logs: one CN of printable ASCII, else nothing. */
static void copy_subject(X509 *leaf, char ret[65])
{
    const X509_NAME *name = X509_get_subject_name(leaf);
    int at = X509_NAME_get_index_by_NID(name, NID_commonName, -1);
    const ASN1_STRING *cn = at >= 0 ? X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)) : NULL;
    int len = cn != NULL ? ASN1_STRING_length(cn) : 0;
    ret[0] = '\0';
    if (len <= 0 || len > 64)
        return;
    const struct bytes text = BYTES(ASN1_STRING_get0_data(cn), (size_t)len);
    if (bytes_is_printable(text))
        words_copy_bytes(ret, 65, text);
}

bool tls_is_issued_by(struct tls *t, struct bytes anchor)
{
    X509 *leaf = tls_ready(t) ? SSL_get0_peer_certificate(t->ssl) : NULL;
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *chain = X509_STORE_CTX_new();
    bool ok = leaf != NULL && store != NULL && chain != NULL && trust_store_add_identity(store, anchor) &&
              X509_STORE_set1_param(store, SSL_get0_param(t->ssl)) == 1 &&
              X509_STORE_CTX_init(chain, store, leaf, NULL) == 1;
    if (ok) {
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(chain), SSL_get_security_level(t->ssl));
        X509_STORE_CTX_set_verify_cb(chain, trust_store_on_verify);
    }
    ok = ok && X509_verify_cert(chain) == 1 && sk_X509_num(X509_STORE_CTX_get0_chain(chain)) == 2;
    X509_STORE_CTX_free(chain);
    X509_STORE_free(store);
    ERR_clear_error();
    return ok;
}

static bool hash_leaf(const X509 *leaf, struct tls_peer *p)
{
    return identity_x509_key_hash(leaf, p->key_hash) == 0 && X509_digest(leaf, EVP_sha256(), p->leaf_hash, NULL) == 1;
}

/* Fills everything that comes from the verified chain {leaf, anchor}, or a guest's {leaf}. */
static bool read_chain(struct tls *t, struct tls_peer *p)
{
    if (t->is_only_listed) { /* nothing in its certificate counts but the key */
        *p = (struct tls_peer){.is_only_listed = true, .needs_inventory = true, .not_after_ms = UINT64_MAX};
        return hash_leaf(SSL_get0_peer_certificate(t->ssl), p);
    }

    const STACK_OF(X509) *chain = SSL_get0_verified_chain(t->ssl);
    if (mutant("NO_CERT") && chain == NULL)
        return true;
    long result = SSL_get_verify_result(t->ssl);
    p->is_guest = result == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT;
    if ((result != X509_V_OK && !p->is_guest) || chain == NULL)
        return false;
    if (sk_X509_num(chain) != (p->is_guest ? 1 : 2) && !mutant("ANY_CERT"))
        return false;
    X509 *leaf = sk_X509_value(chain, 0);
    if (!hash_leaf(leaf, p) || certificate_times_of(leaf, &p->not_before_ms, &p->not_after_ms) != 0)
        return false;
    p->needs_inventory = certificate_needs_inventory_of(leaf);
    if (p->is_guest)
        return true;
    if (t->issuer == NULL)
        t->issuer_len = i2d_X509(sk_X509_value(chain, sk_X509_num(chain) - 1), &t->issuer);
    if (t->issuer == NULL || t->issuer_len <= 0)
        return false;
    p->issuer_der = BYTES(t->issuer, (size_t)t->issuer_len);
    copy_subject(leaf, p->subject);
    certificate_uri_of(leaf, p->uri);
    return true;
}

int tls_peer(struct tls *t, struct tls_peer *ret, struct err *err)
{
    struct tls_peer p = {0};
    if (!tls_ready(t) || !read_chain(t, &p)) {
        ERR_clear_error();
        return err_set(err, ERR_TLS, "%s is not verified", peer_word(t));
    }
    *ret = p;
    return 0;
}

bool tls_outdated_find(struct tls *t, struct tls_outdated *ret)
{
    const long result = SSL_get_verify_result(t->ssl);
    const bool is_outdated = result == X509_V_ERR_CERT_HAS_EXPIRED || result == X509_V_ERR_CERT_NOT_YET_VALID;
    const STACK_OF(X509) *chain = SSL_get0_verified_chain(t->ssl);
    if (!is_outdated || sk_X509_num(chain) != 2)
        return false;

    /* OpenSSL has not verified the leaf's signature if it stopped at the anchor's dates. */
    X509 *leaf = sk_X509_value(chain, 0), *anchor = sk_X509_value(chain, 1);
    const bool ok = X509_verify(leaf, X509_get0_pubkey(anchor)) == 1 &&
                    identity_x509_key_hash(leaf, ret->key_hash) == 0 &&
                    X509_digest(anchor, EVP_sha256(), ret->issuer_hash, NULL) == 1;

    certificate_uri_of(leaf, ret->uri);
    ret->needs_inventory = certificate_needs_inventory_of(leaf);
    ret->has_expired = result == X509_V_ERR_CERT_HAS_EXPIRED;
    ERR_clear_error();
    return ok;
}
