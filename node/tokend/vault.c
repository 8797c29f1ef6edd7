/* vault: open a token for serving, and sign with it. */
#include "node/tokend/vault.h"
#include "node/tokend/mlkem_key.h"
#include "node/tokend/softhsm.h"
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int load_and_log_in(const struct tokend_config *c, const struct secret *pin, struct vault *v, struct err *err)
{
    TRY(pkcs11_load(c, &v->p, err));
    return pkcs11_login(&v->p, c, pin, false, err);
}

int vault_load(struct vault *v, struct err *err)
{
    TRY(keys_load(&v->p, &v->keys, err));
    TRY(keys_owner_list(&v->p, v->owner_keys, &v->owner_key_count, err));
    for (size_t i = 0; i < v->owner_key_count; i++)
        TRY(keys_owner_load(&v->p, &v->owner_keys[i], err));
    return 0;
}

const struct owner_key *vault_owner_key(struct vault *v, enum key_use use, const uint8_t id[HASH_LEN])
{
    for (const struct owner_key *k = v->owner_keys; k < v->owner_keys + v->owner_key_count; k++)
        if (k->use == use && hash_equal(k->id, id))
            return k;
    return NULL;
}

/* Some modules show new keys only after another login. The socket's mtime tells the workers when to do that. */
int vault_stamp(const struct tokend_config *c, uint64_t *ret, struct err *err)
{
    struct stat st;
    TRY(softhsm_stamp(c, ret, err));
    if (stat(c->socket, &st) == 0)
        *ret += (uint64_t)st.st_mtim.tv_sec * 1000000000U + (uint64_t)st.st_mtim.tv_nsec;
    return 0;
}

void vault_change_stamp(const struct tokend_config *c)
{
    (void)utimensat(AT_FDCWD, c->socket, NULL, AT_SYMLINK_NOFOLLOW); /* without a socket there are no workers */
}

int vault_open(const struct tokend_config *c, struct vault *ret, struct err *err)
{
    memset(ret, 0, sizeof(*ret));

    struct tokend_config mine;
    struct secret *pin = NULL;
    TRY(pkcs11_pin(c->pin_file, &pin, err)); /* before the copy: pkcs11.h says why */
    int rc = vault_stamp(c, &ret->stamp, err);
    if (rc == 0)
        rc = softhsm_copy(c, &mine, err);
    if (rc == 0)
        rc = load_and_log_in(&mine, pin, ret, err);
    secret_free(pin);

    if (rc == 0)
        rc = vault_load(ret, err);
    if (rc == 0)
        rc = mlkem_key_load(&ret->p, &ret->mlkem.seed, ret->mlkem.public, err);

    if (rc != 0 || keys_are_session_copies(&ret->keys))
        softhsm_drop(c, getpid()); /* from here on there are session objects only */
    return rc;
}

void vault_close(const struct tokend_config *c, struct vault *v)
{
    secret_free(v->mlkem.seed);
    v->mlkem.seed = NULL;
    peer_cache_done(&v->peers);
    pkcs11_unload(&v->p);
    softhsm_drop(c, getpid());
}

static void destroy(struct vault *v, CK_OBJECT_HANDLE o)
{
    const struct partition *t = &v->p.token[PKCS11_MAIN];
    if (t->call->C_DestroyObject(t->session, o) != CKR_OK)
        v->stuck = true;
    pkcs11_call_done();
}

void vault_destroy(struct vault *v, CK_OBJECT_HANDLE *o)
{
    if (*o == CK_INVALID_HANDLE)
        return;
    if (v->garbage_count < v->garbage_max)
        v->garbage[v->garbage_count++] = *o;
    else
        destroy(v, *o);
    *o = CK_INVALID_HANDLE;
}

/* The oldest go first, so that none stays for as long as the worker is busy. */
void vault_sweep(struct vault *v, size_t count)
{
    for (; count > 0 && v->garbage_count > 0; count--) {
        destroy(v, v->garbage[0]);
        v->garbage_count--;
        memmove(v->garbage, v->garbage + 1, v->garbage_count * sizeof(v->garbage[0]));
    }
}

static int report_stale(struct vault *v, struct err *err)
{
    v->is_stale = true;
    return err_set(err, ERR_TOKEN, "the handle of a key is no longer valid, or now refers to another object");
}

int vault_confirm(struct vault *v, struct err *err)
{
    unsigned used = v->unconfirmed;
    v->unconfirmed = 0;

    for (enum key key = 0; key < KEY_PLACES; key++)
        if ((used & 1U << key) != 0 && !keys_confirm(&v->p, &v->keys, key))
            return report_stale(v, err);

    if (!peer_cache_confirm(&v->peers, &v->p.token[PKCS11_MAIN]))
        return report_stale(v, err);
    return 0;
}

int vault_owner_confirm(struct vault *v, const struct owner_key *key, struct err *err)
{
    if (!keys_owner_confirm(&v->p, key))
        return report_stale(v, err);
    return 0;
}

static int ecdh(struct vault *v, CK_OBJECT_HANDLE key, const uint8_t point[EC_POINT_LEN], struct bytes kdf_data,
                struct template *t, CK_OBJECT_HANDLE *ret, struct err *err)
{
    uint8_t der[2 + EC_POINT_LEN] = {0x04, EC_POINT_LEN};
    size_t skip = v->p.dialect.is_point_der ? 0 : 2;
    memcpy(der + 2, point, EC_POINT_LEN);
    CK_ECDH1_DERIVE_PARAMS params = {kdf_data.len > 0 ? v->p.dialect.kdf : CKD_NULL, kdf_data.len,
                                     (CK_BYTE *)(uintptr_t)kdf_data.p, sizeof(der) - skip, der + skip};
    CK_MECHANISM m = {v->p.dialect.ecdh, &params, sizeof(params)};

    struct partition *token = &v->p.token[PKCS11_MAIN];
    CK_OBJECT_HANDLE made = CK_INVALID_HANDLE;
    CK_RV rv = token->call->C_DeriveKey(token->session, &m, key, t->at, t->count, &made);
    if (rv == CKR_SESSION_READ_ONLY && pkcs11_use_write_session(token))
        rv = token->call->C_DeriveKey(token->session, &m, key, t->at, t->count, &made);

    TRY(pkcs11_ok(rv, err, "C_DeriveKey (ECDH)"));
    *ret = made;
    return 0;
}

static const char *ecdh_key_name(enum key key)
{
    if (key == KEY_SEAL)
        return "seal";
    return key == KEY_KEM ? "kem" : "peer";
}

int vault_find_key(const struct vault *v, enum key key, struct bytes point, enum key *ret, struct err *err)
{
    const enum key newest = keys_newest(&v->keys, key);
    if (point.len == 0 || bytes_equal(point, keys_public(&v->keys, key)))
        *ret = key;
    else if (bytes_equal(point, keys_public(&v->keys, newest)))
        *ret = newest;
    else
        return err_set(err, ERR_KEYS, "the token does not hold this %s key: it was destroyed, or never was this node's",
                       ecdh_key_name(key));
    return 0;
}

int vault_ecdh(struct vault *v, enum key key, const uint8_t point[EC_POINT_LEN], struct bytes kdf_data,
               struct template *t, CK_OBJECT_HANDLE *ret, struct err *err)
{
    /* A seal key needs no confirmation, because its result is used only to unwrap, which fails with any other key. */
    if (key != KEY_SEAL && key != KEY_NEXT_SEAL)
        v->unconfirmed |= 1U << key;
    return ecdh(v, v->keys.private[key], point, kdf_data, t, ret, err);
}

int vault_owner_ecdh(struct vault *v, const struct owner_key *key, const uint8_t point[EC_POINT_LEN],
                     struct template *t, CK_OBJECT_HANDLE *ret, struct err *err)
{
    return ecdh(v, key->private, point, BYTES_NONE, t, ret, err);
}

static int sign(const struct partition *t, CK_MECHANISM_TYPE mechanism, CK_OBJECT_HANDLE key, struct bytes data,
                uint8_t ret_sig[ED25519_SIGNATURE_LEN], struct err *err)
{
    CK_MECHANISM m = {mechanism, NULL, 0};
    uint8_t sig[ED25519_SIGNATURE_LEN];
    CK_ULONG len = sizeof(sig);

    TRY(pkcs11_ok(t->call->C_SignInit(t->session, &m, key), err, "C_SignInit"));
    TRY(pkcs11_ok(t->call->C_Sign(t->session, (CK_BYTE *)(uintptr_t)data.p, data.len, sig, &len), err, "C_Sign"));
    if (len != sizeof(sig))
        return err_set(err, ERR_TOKEN, "C_Sign returned %lu bytes", len);

    memcpy(ret_sig, sig, sizeof(sig));
    return 0;
}

int vault_sign(struct vault *v, enum key key, struct bytes data, uint8_t ret_sig[ED25519_SIGNATURE_LEN],
               struct err *err)
{
    const struct partition *t = &v->p.token[key == KEY_IDENTITY ? PKCS11_MAIN : PKCS11_LOG];
    TRY(sign(t, key == KEY_IDENTITY ? CKM_ECDSA : v->p.dialect.eddsa, v->keys.private[key], data, ret_sig, err));

    /* The caller verifies a signature of `identity`, and a session copy in SoftHSM cannot become stale. */
    if (key == KEY_IDENTITY || v->keys.is_copy[key])
        return 0;
    if (ed25519_verify(v->keys.public[key], data, BYTES(ret_sig, ED25519_SIGNATURE_LEN)) == 0)
        return 0;

    v->is_stale = true;
    return err_set(err, ERR_KEYS, "key %s: the private key does not match the public key",
                   key == KEY_LOG ? "log" : "mirror");
}

struct request_self vault_self(const struct vault *v, const struct tokend_config *c)
{
    return (struct request_self){
        .network = bytes_str(c->network),
        .node = bytes_str(c->node),
        .profile = c->dialect.profile,
        .tag_profile = c->dialect.tag_profile,
        .kem = v->keys.public[KEY_KEM],
        .seal = v->keys.public[KEY_SEAL],
        .peer = v->keys.public[KEY_PEER],
        .next_kem = v->keys.has_next ? v->keys.public[KEY_NEXT_KEM] : NULL,
        .next_seal = v->keys.has_next ? v->keys.public[KEY_NEXT_SEAL] : NULL,
        .next_peer = v->keys.has_next ? v->keys.public[KEY_NEXT_PEER] : NULL,
    };
}
