/* trust_store: adds anchors to OpenSSL's X509_STORE. */
#include "common/net/trust_store.h"
#include "common/base/mutant.h"
#include "common/crypto/openssl_cleanup.h"
#include "common/net/identity.h"
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>

struct trust_store {
    struct bytes *unparsed; /* a client's anchors; the array and their bytes are one allocation */
    size_t count;
};

#define APP_DATA 0         /* the index of ex_data that OpenSSL reserves for the application */
static char identity_mark; /* its address is the application data of each identity */

static bool add(X509_STORE *store, struct bytes der, bool is_identity)
{
    CLEANUP_POINTER(X509_free) X509 *x = identity_cert(der);
    return x != NULL && (!is_identity || X509_set_ex_data(x, APP_DATA, &identity_mark) == 1) &&
           X509_STORE_add_cert(store, x) == 1; /* also succeeds for a duplicate */
}

bool trust_store_add_identity(X509_STORE *store, struct bytes der)
{
    return add(store, der, true);
}

int trust_store_on_verify(int ok, X509_STORE_CTX *chain)
{
    const int code = X509_STORE_CTX_get_error(chain);
    if (ok == 1 || (code != X509_V_ERR_CERT_HAS_EXPIRED && code != X509_V_ERR_CERT_NOT_YET_VALID))
        return ok;

    const X509 *issuer = sk_X509_value(X509_STORE_CTX_get0_chain(chain), 1);
    if (issuer == NULL || X509_get_ex_data(issuer, APP_DATA) != &identity_mark)
        return 0;
    if (X509_STORE_CTX_get_error_depth(chain) != 1 && !mutant("NODE_CERT_DATES"))
        return 0;

    X509_STORE_CTX_set_error(chain, X509_V_OK);
    return 1;
}

/* ---- a client */

/* Parses and adds every anchor whose DER contains `part`. Returns whether it added one. */
static bool add_containing(const struct trust_store *a, X509_STORE *store, struct bytes part)
{
    bool found = false;
    for (size_t i = 0; i < a->count; i++)
        if (memmem(a->unparsed[i].p, a->unparsed[i].len, part.p, part.len) != NULL)
            found = add(store, a->unparsed[i], true) || found;
    return found;
}

/* Adds the anchors that contain the issuer's name, and then lets OpenSSL verify. If none contains it, an anchor may
 * still have that name in another encoding, so all of them are added. */
static int on_server_certificate(X509_STORE_CTX *chain, void *arg)
{
    X509_STORE *store = X509_STORE_CTX_get0_store(chain);
    struct bytes name = BYTES_NONE;
    if (X509_NAME_get0_der(X509_get_issuer_name(X509_STORE_CTX_get0_cert(chain)), &name.p, &name.len) != 1 ||
        !add_containing(arg, store, name))
        (void)add_containing(arg, store, bytes_str(""));
    return X509_verify_cert(chain);
}

static int copy_unparsed(struct trust_store *a, const struct bytes *ders, size_t count, struct err *err)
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

/* The identities are added last, so that a device CA keeps its dates even if a roster lists it too. */
static int parse_all(X509_STORE *store, const struct bytes *ders, size_t count, size_t identity_count, struct err *err)
{
    for (size_t i = count; i-- > 0;)
        if (!add(store, ders[i], i < identity_count)) {
            ERR_clear_error();
            return err_set(err, ERR_TLS, "trusted certificate %zu is not a DER certificate", i);
        }
    return 0;
}

/* ---- both */

int trust_store_new(void *ssl_ctx, bool server, const struct bytes *ders, size_t count, size_t identity_count,
                    struct trust_store **ret, struct err *err)
{
    if (count > TRUST_STORE_MAX)
        return err_set(err, ERR_TOO_LONG, "%zu trusted certificates, at most %d", count, TRUST_STORE_MAX);

    struct trust_store *a = calloc(1, sizeof(*a));
    if (a == NULL)
        return err_set(err, ERR_NOMEM, "TLS context");

    int rc;
    if (server)
        rc = parse_all(SSL_CTX_get_cert_store(ssl_ctx), ders, count, identity_count, err);
    else
        rc = copy_unparsed(a, ders, count, err);
    if (rc != 0) {
        trust_store_free(a);
        return rc;
    }

    if (!server)
        SSL_CTX_set_cert_verify_callback(ssl_ctx, on_server_certificate, a);
    *ret = a;
    return 0;
}

void trust_store_free(struct trust_store *store)
{
    if (store == NULL)
        return;
    free(store->unparsed);
    free(store);
}
