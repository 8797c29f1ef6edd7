/* release_ops_host: the operations of a release for a token that supports only plain ECDH (profile 4). */
#include "common/crypto/keywrap.h"
#include "common/walk/derive.h"
#include "node/tokend/release_ops.h"
#include <assert.h>

#define Z_LEN 32

static int describe_failure(int rc, struct err *err)
{
    if (rc != 0)
        return err_set(err, rc, "profile 4: out of locked memory, or OpenSSL failed");
    return 0;
}

static void z_template(struct template *t)
{
    template_number(t, CKA_CLASS, CKO_SECRET_KEY);
    template_number(t, CKA_KEY_TYPE, CKK_GENERIC_SECRET);
    template_number(t, CKA_VALUE_LEN, Z_LEN);
    template_flag(t, CKA_TOKEN, false);
    template_flag(t, CKA_SENSITIVE, false);
    template_flag(t, CKA_EXTRACTABLE, true);
}

static int read_z(struct vault *v, CK_OBJECT_HANDLE o, struct secret *z, struct err *err)
{
    const struct partition *token = &v->p.token[PKCS11_MAIN];
    CK_ATTRIBUTE value = {CKA_VALUE, secret_write(z), Z_LEN};
    CK_RV rv = token->call->C_GetAttributeValue(token->session, o, &value, 1);
    TRY(pkcs11_ok(rv, err, "C_GetAttributeValue (the result of ECDH)"));
    if (value.ulValueLen != Z_LEN)
        return err_set(err, ERR_TOKEN, "ECDH returned %lu bytes", value.ulValueLen);
    return 0;
}

/* Copies the ECDH result out of the token and destroys the object. The caller frees *ret, also after an error. */
static int take_z(struct vault *v, CK_OBJECT_HANDLE o, struct secret **ret, struct err *err)
{
    int rc = describe_failure(secret_new(Z_LEN, ret), err);
    if (rc == 0)
        rc = read_z(v, o, *ret, err);
    vault_destroy(v, &o);
    return rc;
}

static int derive_key(struct vault *v, const struct derivation *d, struct key_handle *ret, struct err *err)
{
    const struct peer_result *cached = release_ops_is_cached(v, d) ? peer_cache_find(&v->peers, d->point) : NULL;
    if (cached != NULL)
        return describe_failure(derive_expand(d->profile, cached->secret, d->ctx, &ret->secret), err);

    struct template t = {.count = 0};
    CK_OBJECT_HANDLE o = CK_INVALID_HANDLE;
    z_template(&t);
    TRY(vault_ecdh(v, d->key, d->point, BYTES_NONE, &t, &o, err));

    struct secret *z = NULL;
    int rc = take_z(v, o, &z, err);
    if (rc == 0)
        rc = describe_failure(derive_expand(d->profile, z, d->ctx, &ret->secret), err);

    if (rc == 0 && release_ops_is_cached(v, d))
        (void)peer_cache_add(&v->peers, &v->p.token[PKCS11_MAIN], d->point, CK_INVALID_HANDLE, z);
    else
        secret_free(z);
    return rc;
}

static int agree(struct vault *v, const struct owner_key *key, const uint8_t *point, struct key_handle *ret,
                 struct err *err)
{
    struct template t = {.count = 0};
    CK_OBJECT_HANDLE o = CK_INVALID_HANDLE;
    z_template(&t);
    TRY(vault_owner_ecdh(v, key, point, &t, &o, err));
    return take_z(v, o, &ret->secret, err);
}

static int unwrap(struct vault *v, struct key_handle key, struct bytes sealed, struct key_handle *ret, struct err *err)
{
    (void)v;
    int rc = keywrap_unwrap(key.secret, sealed, &ret->secret);
    if (rc == ERR_SIGNATURE)
        return err_set(err, ERR_TOKEN, "the sealed share does not open under this node's seal key");
    return describe_failure(rc, err);
}

static int wrap(struct vault *v, struct key_handle kek, struct key_handle what, uint8_t *ret, size_t len,
                struct err *err)
{
    (void)v;
    assert(secret_len(what.secret) + KEYWRAP_OVERHEAD == len);
    return describe_failure(keywrap_wrap(kek.secret, what.secret, ret), err);
}

static int lock(struct vault *v, struct key_handle tag, struct bytes a, struct bytes node, uint8_t ret[32],
                struct err *err)
{
    (void)v;
    return describe_failure(derive_lock(tag.secret, a, node, ret), err);
}

static void drop(struct vault *v, struct key_handle *h)
{
    (void)v;
    secret_free(h->secret);
    h->secret = NULL;
}

const struct release_ops release_ops_host = {derive_key, unwrap, wrap, lock, agree, drop};
