/* release_ops_token: the operations of a release inside the token, where the host sees only object handles. */
#include "common/crypto/keywrap.h"
#include "node/tokend/objects.h"
#include "node/tokend/release_ops.h"

#define KEY_LEN 32
#define PROFILE_CBC 1
#define PROFILE_X963 2
#define PROFILE_HKDF 3

/* PKCS#11 3.0 §2.62, which Debian 12's header lacks. */
#define HKDF_DERIVE 0x402aUL
#define HKDF_SALT_NULL 1UL
struct hkdf_params {
    CK_BBOOL extract, expand;
    CK_MECHANISM_TYPE hash;
    CK_ULONG salt_type;
    const CK_BYTE *salt;
    CK_ULONG salt_len;
    CK_OBJECT_HANDLE salt_key;
    const CK_BYTE *info;
    CK_ULONG info_len;
};

static const struct partition *token_of(const struct vault *v)
{
    return &v->p.token[PKCS11_MAIN];
}

/* Allows a key its one use and nothing else. A key that is exported, wrapped under the KEK, has no use in the token. */
static void usage_template(const struct vault *v, struct template *t, enum derived_use use)
{
    template_number(t, CKA_CLASS, CKO_SECRET_KEY);
    template_flag(t, CKA_TOKEN, false);
    template_flag(t, CKA_PRIVATE, true);
    template_flag(t, CKA_SENSITIVE, true);

    template_flag(t, CKA_EXTRACTABLE, use == USE_EXPORT);
    template_flag(t, CKA_DERIVE, use == USE_CBC_DATA || use == USE_HKDF);
    template_flag(t, CKA_ENCRYPT, use == USE_ENCRYPT);
    template_flag(t, CKA_DECRYPT, false);
    template_flag(t, CKA_WRAP, use == USE_WRAP);
    template_flag(t, CKA_UNWRAP, use == USE_UNWRAP);
    template_flag(t, CKA_SIGN, false);
    template_flag(t, CKA_VERIFY, false);

    if ((token_of(v)->accept & WAIVER_BIT(COPYABLE)) == 0)
        template_flag(t, CKA_COPYABLE, false);
    if ((token_of(v)->accept & WAIVER_BIT(MODIFIABLE)) == 0)
        template_flag(t, CKA_MODIFIABLE, false); /* must come last for SoftHSM */
}

static void derived_template(const struct vault *v, struct template *t, enum derived_use use)
{
    const CK_MECHANISM_TYPE key_wrap = v->p.dialect.key_wrap;
    const CK_MECHANISM_TYPE mechanism[] = {
        [USE_CBC_DATA] = CKM_AES_CBC_ENCRYPT_DATA,
        [USE_HKDF] = HKDF_DERIVE,
        [USE_UNWRAP] = key_wrap,
        [USE_WRAP] = key_wrap,
        [USE_ENCRYPT] = CKM_AES_CBC,
        [USE_EXPORT] = key_wrap,
    };

    template_number(t, CKA_KEY_TYPE, use == USE_HKDF ? CKK_GENERIC_SECRET : CKK_AES);
    template_number(t, CKA_VALUE_LEN, KEY_LEN);
    if ((token_of(v)->accept & WAIVER_BIT(ALLOWED_MECHANISMS)) == 0)
        template_number(t, CKA_ALLOWED_MECHANISMS, mechanism[use]);
    usage_template(v, t, use);
}

/* In profile 2 the result is the final key. In profiles 1 and 3 it is the input of expand(). */
static int ecdh(struct vault *v, const struct derivation *d, CK_OBJECT_HANDLE *ret, struct err *err)
{
    struct template t = {.count = 0};
    if (d->profile == PROFILE_X963) {
        derived_template(v, &t, d->use);
        return vault_ecdh(v, d->key, d->point, BYTES(d->ctx, HASH_LEN), &t, ret, err);
    }

    char label[PEER_CACHE_LABEL_MAX];
    if (d->key == KEY_PEER && !token_of(v)->is_softhsm)
        template_bytes(&t, CKA_LABEL, peer_cache_label(d->point, label));
    derived_template(v, &t, d->profile == PROFILE_HKDF ? USE_HKDF : USE_CBC_DATA);
    return vault_ecdh(v, d->key, d->point, BYTES_NONE, &t, ret, err);
}

static int expand(struct vault *v, const struct derivation *d, CK_OBJECT_HANDLE z, struct key_handle *ret,
                  struct err *err)
{
    const struct partition *token = token_of(v);
    CK_AES_CBC_ENCRYPT_DATA_PARAMS cbc = {{0}, (CK_BYTE *)(uintptr_t)d->ctx, HASH_LEN};
    struct hkdf_params hkdf = {.extract = CK_TRUE,
                               .expand = CK_TRUE,
                               .hash = CKM_SHA256,
                               .salt_type = HKDF_SALT_NULL,
                               .salt_key = CK_INVALID_HANDLE,
                               .info = d->ctx,
                               .info_len = HASH_LEN};
    CK_MECHANISM m = {CKM_AES_CBC_ENCRYPT_DATA, &cbc, sizeof(cbc)};
    if (d->profile == PROFILE_HKDF)
        m = (CK_MECHANISM){HKDF_DERIVE, &hkdf, sizeof(hkdf)};

    CK_OBJECT_HANDLE made = CK_INVALID_HANDLE;
    struct template t = {.count = 0};
    derived_template(v, &t, d->use);
    TRY(pkcs11_ok(token->call->C_DeriveKey(token->session, &m, z, t.at, t.count, &made), err, "C_DeriveKey (%s)",
                  d->profile == PROFILE_HKDF ? "HKDF" : "CBC data"));
    ret->object = made;
    return 0;
}

/* SoftHSM has neither KDF of tag profiles 2 and 3. It keeps all keys in this process's memory anyway, so nothing more
 * is exposed if a tag, or a parcel's key, is derived here and then imported. */
static int import_tag(struct vault *v, const struct derivation *d, struct key_handle *ret, struct err *err)
{
    const struct partition *token = token_of(v);
    struct key_handle tag = {0};
    TRY(release_ops_host.derive(v, d, &tag, err));

    struct template t = {.count = 0};
    CK_OBJECT_HANDLE made = CK_INVALID_HANDLE;
    template_number(&t, CKA_KEY_TYPE, CKK_AES);
    template_bytes(&t, CKA_VALUE, secret_borrow(tag.secret));
    usage_template(v, &t, d->use);
    CK_RV rv = token->call->C_CreateObject(token->session, t.at, t.count, &made);
    release_ops_host.drop(v, &tag);

    TRY(pkcs11_ok(rv, err, "C_CreateObject (a chain tag)"));
    ret->object = made;
    return 0;
}

/* Without its label, the cache could not tell later whether the handle is still valid. */
static bool can_cache(const struct vault *v, const struct derivation *d, CK_OBJECT_HANDLE z)
{
    char label[PEER_CACHE_LABEL_MAX];
    return release_ops_is_cached(v, d) &&
           (token_of(v)->is_softhsm || objects_has(token_of(v), z, CKA_LABEL, peer_cache_label(d->point, label)));
}

static int derive_key(struct vault *v, const struct derivation *d, struct key_handle *ret, struct err *err)
{
    bool is_between_nodes = d->key == KEY_PEER || d->key == KEY_NEXT_PEER || d->profile != v->p.dialect.profile;
    if (is_between_nodes && d->profile != PROFILE_CBC && v->keys.is_copy[d->key])
        return import_tag(v, d, ret, err);

    if (d->profile == PROFILE_X963)
        return ecdh(v, d, &ret->object, err);

    const struct peer_result *cached = release_ops_is_cached(v, d) ? peer_cache_find(&v->peers, d->point) : NULL;
    if (cached != NULL)
        return expand(v, d, cached->object, ret, err);

    CK_OBJECT_HANDLE z = CK_INVALID_HANDLE;
    TRY(ecdh(v, d, &z, err));
    int rc = expand(v, d, z, ret, err);

    if (rc == 0 && can_cache(v, d, z))
        v->stuck |= !peer_cache_add(&v->peers, token_of(v), d->point, z, NULL);
    else
        vault_destroy(v, &z);
    return rc;
}

static CK_RV unwrap_once(const struct vault *v, struct key_handle key, struct bytes sealed, CK_OBJECT_HANDLE *ret)
{
    const struct partition *token = token_of(v);
    struct template t = {.count = 0};
    template_number(&t, CKA_KEY_TYPE, CKK_GENERIC_SECRET);
    if (v->p.dialect.has_unwrap_len)
        template_number(&t, CKA_VALUE_LEN, sealed.len - KEYWRAP_OVERHEAD);
    usage_template(v, &t, USE_EXPORT);
    if (token->refuses_extractable)
        template_drop(&t, CKA_EXTRACTABLE);

    CK_MECHANISM m = {v->p.dialect.key_wrap, NULL, 0};
    return token->call->C_UnwrapKey(token->session, &m, key.object, (CK_BYTE *)(uintptr_t)sealed.p, sealed.len, t.at,
                                    t.count, ret);
}

static int unwrap(struct vault *v, struct key_handle key, struct bytes sealed, struct key_handle *ret, struct err *err)
{
    struct partition *token = &v->p.token[PKCS11_MAIN];
    CK_OBJECT_HANDLE made = CK_INVALID_HANDLE;
    CK_RV rv = unwrap_once(v, key, sealed, &made);

    /* openCryptoki makes every unwrapped key extractable, and refuses a template that asks for that. */
    if (rv == CKR_ATTRIBUTE_READ_ONLY && !token->refuses_extractable) {
        token->refuses_extractable = true;
        rv = unwrap_once(v, key, sealed, &made);
        token->refuses_extractable = rv == CKR_OK;
    }

    TRY(pkcs11_ok(rv, err, "the sealed share does not open under this node's seal key: C_UnwrapKey"));
    ret->object = made;
    return 0;
}

static int wrap(struct vault *v, struct key_handle kek, struct key_handle what, uint8_t *ret, size_t len,
                struct err *err)
{
    const struct partition *token = token_of(v);
    CK_MECHANISM m = {v->p.dialect.key_wrap, NULL, 0};
    CK_ULONG got = len;
    TRY(pkcs11_ok(token->call->C_WrapKey(token->session, &m, kek.object, what.object, ret, &got), err, "C_WrapKey"));
    if (got != len)
        return err_set(err, ERR_TOKEN, "C_WrapKey returned %lu bytes instead of %zu", got, len);
    return 0;
}

static int lock(struct vault *v, struct key_handle tag, struct bytes a, struct bytes node, uint8_t ret[32],
                struct err *err)
{
    const struct partition *token = token_of(v);
    uint8_t iv[16] = {0}, data[HASH_LEN];
    CK_MECHANISM m = {CKM_AES_CBC, iv, sizeof(iv)};
    CK_ULONG len = sizeof(data);
    context_lock(a, node, data);

    TRY(pkcs11_ok(token->call->C_EncryptInit(token->session, &m, tag.object), err, "C_EncryptInit"));
    TRY(pkcs11_ok(token->call->C_Encrypt(token->session, data, sizeof(data), ret, &len), err, "C_Encrypt"));
    if (len != sizeof(data))
        return err_set(err, ERR_TOKEN, "C_Encrypt returned %lu bytes", len);
    return 0;
}

static int agree(struct vault *v, const struct owner_key *key, const uint8_t *point, struct key_handle *ret,
                 struct err *err)
{
    struct template t = {.count = 0};
    derived_template(v, &t, USE_EXPORT);
    return vault_owner_ecdh(v, key, point, &t, &ret->object, err);
}

static void drop(struct vault *v, struct key_handle *h)
{
    vault_destroy(v, &h->object);
}

const struct release_ops release_ops_token = {derive_key, unwrap, wrap, lock, agree, drop};

int release_ops_token_check(struct vault *v, struct err *err)
{
    static const uint8_t ctx[HASH_LEN];
    const struct derivation d = {v->p.dialect.profile, KEY_SEAL, v->keys.public[KEY_KEM], ctx, USE_UNWRAP};
    CK_OBJECT_HANDLE o = CK_INVALID_HANDLE;
    TRY(ecdh(v, &d, &o, err));

    uint8_t value[KEY_LEN];
    CK_ATTRIBUTE a = {CKA_VALUE, value, sizeof(value)};
    CK_RV rv = token_of(v)->call->C_GetAttributeValue(token_of(v)->session, o, &a, 1);
    wipe(value, sizeof(value));
    vault_destroy(v, &o);

    if (rv == CKR_OK && a.ulValueLen == sizeof(value))
        return err_set(err, ERR_KEYS,
                       "the host can read the keys that this token derives, which only profile 4 allows");
    return 0;
}
