/* trust_store: what happens before and instead of X509_verify_cert. */
#include "common/net/trust_store.h"
#include "common/net/certificate.h"
#include "common/net/identity.h"
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

struct verify_state {
    uint8_t leaf_hash[HASH_LEN];
    X509 *anchor;            /* the store's; NULL: the place is free */
    uint64_t from_ms, to_ms; /* while both are valid */
};

struct anchors {
    struct bytes *unparsed; /* a client's, in one block with their bytes */
    size_t count;
    struct verify_state *verified; /* a server's [ANCHORS_REMEMBERED] */
    pthread_mutex_t lock;          /* of those */
};

static bool add(X509_STORE *store, struct bytes der)
{
    X509 *x = identity_cert(der);
    bool ok = x != NULL && X509_STORE_add_cert(store, x) == 1; /* also if it is there already */
    X509_free(x);
    return ok;
}

/* ---- a client */

/* Those in which these bytes stand. */
static bool add_containing(const struct anchors *a, X509_STORE *store, struct bytes part)
{
    bool found = false;
    for (size_t i = 0; i < a->count; i++)
        if (memmem(a->unparsed[i].p, a->unparsed[i].len, part.p, part.len) != NULL)
            found = add(store, a->unparsed[i]) || found;
    return found;
}

/* A name that is found nowhere may be an anchor's in another encoding: then OpenSSL gets them all. */
static int on_server_certificate(X509_STORE_CTX *chain, void *arg)
{
    X509_STORE *store = X509_STORE_CTX_get0_store(chain);
    struct bytes name = BYTES_NONE;
    if (X509_NAME_get0_der(X509_get_issuer_name(X509_STORE_CTX_get0_cert(chain)), &name.p, &name.len) != 1 ||
        !add_containing(arg, store, name))
        (void)add_containing(arg, store, bytes_str(""));
    return X509_verify_cert(chain);
}

static int keep_unparsed(struct anchors *a, const struct bytes *ders, size_t count, struct err *err)
{
    size_t len = count * sizeof(*a->unparsed);
    for (size_t i = 0; i < count; i++) {
        if (ders[i].len == 0 || ders[i].len > IDENTITY_CERT_MAX)
            return err_set(err, ERR_TLS, "trusted certificate %zu is not a DER certificate", i);
        len += ders[i].len;
    }
    a->unparsed = malloc(len + 1);
    if (a->unparsed == NULL)
        return err_set(err, ERR_NOMEM, "TLS context");
    uint8_t *at = (uint8_t *)(a->unparsed + count);
    for (; a->count < count; a->count++) {
        struct bytes der = ders[a->count];
        memcpy(at, der.p, der.len);
        a->unparsed[a->count] = BYTES(at, der.len);
        at += der.len;
    }
    return 0;
}

/* ---- a server */

static struct verify_state *place_of(const struct anchors *a, const uint8_t hash[HASH_LEN])
{
    return &a->verified[(hash[0] << 8 | hash[1]) % ANCHORS_REMEMBERED];
}

static X509 *recall(struct anchors *a, const uint8_t hash[HASH_LEN])
{
    pthread_mutex_lock(&a->lock);
    struct verify_state v = *place_of(a, hash);
    pthread_mutex_unlock(&a->lock);
    uint64_t now = (uint64_t)time(NULL) * 1000; /* X509_verify_cert's clock */
    return memcmp(v.leaf_hash, hash, HASH_LEN) == 0 && v.from_ms <= now && now < v.to_ms ? v.anchor : NULL;
}

static bool limit_times(struct verify_state *v, const X509 *x)
{
    uint64_t from, to;
    if (certificate_times_of(x, &from, &to) != 0)
        return false;
    v->from_ms = from > v->from_ms ? from : v->from_ms;
    v->to_ms = to < v->to_ms ? to : v->to_ms;
    return true;
}

/* Only a leaf directly under an anchor, against which nothing was said: a guest passes too, but with an error. */
static void remember(struct anchors *a, const uint8_t hash[HASH_LEN], X509_STORE_CTX *chain)
{
    const STACK_OF(X509) *found = X509_STORE_CTX_get0_chain(chain);
    if (X509_STORE_CTX_get_error(chain) != X509_V_OK || sk_X509_num(found) != 2 ||
        X509_STORE_CTX_get_num_untrusted(chain) != 1)
        return;
    struct verify_state v = {.anchor = sk_X509_value(found, 1), .to_ms = UINT64_MAX};
    if (!limit_times(&v, sk_X509_value(found, 0)) || !limit_times(&v, v.anchor))
        return;
    memcpy(v.leaf_hash, hash, HASH_LEN);
    pthread_mutex_lock(&a->lock);
    *place_of(a, hash) = v;
    pthread_mutex_unlock(&a->lock);
}

/* What X509_verify_cert would have left behind. */
static bool set_verified(X509_STORE_CTX *chain, X509 *leaf, X509 *anchor)
{
    STACK_OF(X509) *both = sk_X509_new_null();
    if (both == NULL || X509_add_cert(both, leaf, X509_ADD_FLAG_UP_REF) != 1 ||
        X509_add_cert(both, anchor, X509_ADD_FLAG_UP_REF) != 1) {
        sk_X509_pop_free(both, X509_free);
        return false;
    }
    X509_STORE_CTX_set0_verified_chain(chain, both);
    return true;
}

static int on_client_certificate(X509_STORE_CTX *chain, void *arg)
{
    X509 *leaf = X509_STORE_CTX_get0_cert(chain);
    uint8_t hash[HASH_LEN];
    if (X509_digest(leaf, EVP_sha256(), hash, NULL) != 1)
        return X509_verify_cert(chain);
    X509 *anchor = recall(arg, hash);
    if (anchor != NULL && set_verified(chain, leaf, anchor))
        return 1;
    int verdict = X509_verify_cert(chain);
    if (verdict == 1)
        remember(arg, hash, chain);
    return verdict;
}

static int parse_all(struct anchors *a, X509_STORE *store, const struct bytes *ders, size_t count, struct err *err)
{
    for (size_t i = 0; i < count; i++)
        if (!add(store, ders[i])) {
            ERR_clear_error();
            return err_set(err, ERR_TLS, "trusted certificate %zu is not a DER certificate", i);
        }
    a->verified = calloc(ANCHORS_REMEMBERED, sizeof(*a->verified));
    return a->verified != NULL ? 0 : err_set(err, ERR_NOMEM, "TLS context");
}

/* ---- life */

int anchors_new(void *ssl_ctx, bool server, const struct bytes *ders, size_t count, struct anchors **ret,
                struct err *err)
{
    if (count > ANCHORS_MAX)
        return err_set(err, ERR_TOO_LONG, "%zu trusted certificates, at most %d", count, ANCHORS_MAX);
    struct anchors *a = calloc(1, sizeof(*a));
    if (a == NULL)
        return err_set(err, ERR_NOMEM, "TLS context");
    pthread_mutex_init(&a->lock, NULL);
    int rc =
        server ? parse_all(a, SSL_CTX_get_cert_store(ssl_ctx), ders, count, err) : keep_unparsed(a, ders, count, err);
    if (rc != 0) {
        anchors_free(a);
        return rc;
    }
    SSL_CTX_set_cert_verify_callback(ssl_ctx, server ? on_client_certificate : on_server_certificate, a);
    *ret = a;
    return 0;
}

void anchors_free(struct anchors *a)
{
    if (a == NULL)
        return;
    pthread_mutex_destroy(&a->lock);
    free(a->unparsed);
    free(a->verified);
    free(a);
}
