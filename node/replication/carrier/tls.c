/* nng_tls: the carrier's addresses, TLS settings and identity, and nng's errors in our words.
 *
 * Mutual TLS 1.2 (mbedTLS 2.28 has no 1.3); leaf and identity are sent. An identity is a CA with
 * pathlen 0, so any leaf under it is that peer's. The server name is the identity's CN, which
 * every leaf has as a DNS name: mbedTLS requires a name from 2.28.10 and 3.6.3 on, and 2.28
 * compares DNS names only, so the address's host would not do.
 *
 * nng wants the leaf's key as PEM. Our copy is a struct secret, wiped with the next leaf and at
 * the end. mbedTLS keeps the parsed key in ordinary heap while a connection uses it, and wipes
 * it then. It is the key of a day, never the identity's, and the process is not dumpable. */
#include "common/net/certificate.h"
#include "common/net/identity.h"
#include "node/replication/carrier/inside.h"
#include <stdlib.h>
#include <string.h>

#define KEY_PEM_MAX 4096u

int carrier_failed(struct err *err, int nng, const char *what)
{
    static const struct {
        int nng, code;
    } table[] = {
        {NNG_ENOMEM, ERR_NOMEM}, {NNG_EADDRINVAL, ERR_CONFIG}, {NNG_EADDRINUSE, ERR_CONFIG}, {NNG_EINVAL, ERR_CONFIG},
        {NNG_EPERM, ERR_CONFIG}, {NNG_ECRYPTO, ERR_TLS},       {NNG_EPEERAUTH, ERR_TLS},
    };
    int code = ERR_UNAVAILABLE;
    for (size_t i = 0; i < sizeof(table) / sizeof(*table); i++)
        if (table[i].nng == nng)
            code = table[i].code;
    return err_set(err, code, "%s: %s", what, nng_strerror(nng));
}

int carrier_address(const char *address, struct address *ret, struct err *err)
{
    if (strlen(address) >= ADDRESS_MAX)
        return err_set(err, ERR_CONFIG, "%.*s: longer than an address in a roster", (int)ADDRESS_MAX, address);
    int rc = address_read(address, ret, err);
    if (rc != 0 && err != NULL)
        err->code = ERR_CONFIG;
    return rc != 0 ? ERR_CONFIG : 0;
}

int carrier_tls(const struct identity *me, nng_tls_mode mode, const char *anchors, nng_tls_config **ret,
                struct err *err)
{
    nng_tls_config *t = NULL;
    const char *what = "TLS";
    int rc = nng_tls_config_alloc(&t, mode);
    if (rc != 0)
        return carrier_failed(err, rc, what);
    rc = nng_tls_config_version(t, NNG_TLS_1_2, NNG_TLS_1_2);
    if (rc == 0) {
        what = "the TLS anchors";
        rc = nng_tls_config_ca_chain(t, anchors, NULL);
    }
    if (rc == 0) {
        what = "the leaf or its key";
        rc = nng_tls_config_own_cert(t, (const char *)me->certificates.p, (const char *)secret_borrow(me->key).p, NULL);
    }
    if (rc == 0) {
        what = "TLS";
        rc = nng_tls_config_auth_mode(t, NNG_TLS_AUTH_MODE_REQUIRED);
    }
    if (rc != 0) {
        nng_tls_config_free(t);
        return carrier_failed(err, rc, what);
    }
    *ret = t;
    return 0;
}

/* The name of a node, which each of its leaves has as a DNS name. */
static int name_of(const char *identity, char ret[CERTIFICATE_NAME_MAX + 1], struct err *err)
{
    struct buf der;
    int rc = identity_cert_from_pem(bytes_str(identity), &der, NULL);
    if (rc == 0)
        rc = certificate_name(buf_view(&der), ret);
    buf_done(&der);
    return rc == 0 ? 0 : err_set(err, ERR_TLS, "a peer's identity: not one certificate in PEM with a name");
}

int carrier_tls_to(const struct identity *me, const char *identity, nng_tls_config **ret, struct err *err)
{
    char name[CERTIFICATE_NAME_MAX + 1];
    nng_tls_config *t = NULL;
    TRY(name_of(identity, name, err));
    TRY(carrier_tls(me, NNG_TLS_MODE_CLIENT, identity, &t, err));
    int rc = nng_tls_config_server_name(t, name);
    if (rc != 0) {
        nng_tls_config_free(t);
        return carrier_failed(err, rc, name);
    }
    *ret = t;
    return 0;
}

int carrier_text(struct bytes from, const char *what, struct buf *ret, struct err *err)
{
    buf_init(ret, PEM_MAX);
    buf_put(ret, from);
    if (from.len == 0 || memchr(from.p, 0, from.len) != NULL || buf_cstr(ret) == NULL) {
        buf_done(ret);
        return err_set(err, ERR_TLS, "%s: not PEM of at most %u bytes", what, PEM_MAX);
    }
    return 0;
}

static int key_copy(struct bytes from, struct secret **ret, struct err *err)
{
    if (from.len == 0 || from.len > KEY_PEM_MAX || memchr(from.p, 0, from.len) != NULL)
        return err_set(err, ERR_TLS, "the leaf's key: not PEM of at most %u bytes", KEY_PEM_MAX);
    int rc = secret_new(from.len + 1, ret);
    if (rc != 0)
        return err_set(err, rc, "the leaf's key: no memory for secrets");
    memcpy(secret_write(*ret), from.p, from.len);
    return 0;
}

void carrier_identity_done(struct identity *i)
{
    buf_done(&i->certificates);
    buf_done(&i->anchors);
    secret_free(i->key);
}

static int identity_init(struct identity *i, const struct carrier_identity *from, struct bytes anchors, struct err *err)
{
    *i = (struct identity){.key = NULL};
    TRY(carrier_text(from->certificates, "the leaf", &i->certificates, err));
    int rc = carrier_text(anchors, "the TLS anchors", &i->anchors, err);
    if (rc == 0)
        rc = key_copy(from->key, &i->key, err);
    if (rc != 0)
        carrier_identity_done(i);
    return rc;
}

/* The listener may be NULL. */
int carrier_identity_change(struct carrier *c, const struct carrier_identity *from, struct bytes anchors,
                            struct err *err)
{
    struct identity next;
    nng_tls_config *t = NULL;
    TRY(identity_init(&next, from, anchors, err));
    int rc = carrier_tls(&next, NNG_TLS_MODE_SERVER, (const char *)next.anchors.p, &t, err);
    if (rc == 0 && c->listener != NULL && (rc = nng_stream_listener_set_ptr(c->listener, NNG_OPT_TLS_CONFIG, t)) != 0)
        rc = carrier_failed(err, rc, "the listener's new leaf");
    if (t != NULL)
        nng_tls_config_free(t);
    if (rc != 0) {
        carrier_identity_done(&next);
        return rc;
    }
    carrier_identity_done(&c->me);
    c->me = next;
    return 0;
}
