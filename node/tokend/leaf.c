/* leaf: the identity key through libp11, and the leaf certificates it signs. */
#include "node/tokend/leaf.h"
#include "common/crypto/ec.h"
#include "common/net/identity.h"
#include "node/tokend/pkcs11_slots.h"
#include "node/tokend/token_pkey.h"
#include <libp11.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

#define IDENTITY_LABEL "identity"

struct leaf_key {
    PKCS11_CTX *ctx;
    PKCS11_SLOT *slots;
    unsigned slot_count;
    struct vault vault; /* instead of libp11 */
    EVP_PKEY *pkey;
};

static void unload_libp11(struct leaf_key *k)
{
    if (k->slots != NULL)
        PKCS11_release_all_slots(k->ctx, k->slots, k->slot_count);
    if (k->ctx != NULL) {
        PKCS11_CTX_unload(k->ctx);
        PKCS11_CTX_free(k->ctx);
    }
    k->slots = NULL;
    k->ctx = NULL;
}

void leaf_key_close(struct leaf_key *k)
{
    if (k == NULL)
        return;
    EVP_PKEY_free(k->pkey);
    pkcs11_unload(&k->vault.p);
    unload_libp11(k);
    free(k);
}

void *leaf_key_pkey(struct leaf_key *k)
{
    return k->pkey;
}

static PKCS11_SLOT *find_slot(struct leaf_key *k, const char *label)
{
    for (unsigned i = 0; i < k->slot_count; i++)
        if (k->slots[i].token != NULL && k->slots[i].token->label != NULL && str_equal(k->slots[i].token->label, label))
            return &k->slots[i];
    return NULL;
}

/* libp11's names for the flags of CK_TOKEN_INFO. */
static CK_FLAGS pin_flags(const PKCS11_TOKEN *t)
{
    return (t->userPinLocked ? CKF_USER_PIN_LOCKED : 0) | (t->userPinFinalTry ? CKF_USER_PIN_FINAL_TRY : 0) |
           (t->userPinCountLow ? CKF_USER_PIN_COUNT_LOW : 0);
}

static int try_pin(PKCS11_SLOT *slot, const struct tokend_config *c, const struct secret *text, struct err *err)
{
    TRY(pkcs11_pin_try(c->pin_file, c->token, err));
    int rc = pkcs11_pin_allowed(pin_flags(slot->token), c->token, err);
    CK_RV verdict = CKR_OK;
    if (rc == 0 && PKCS11_login(slot, 0, (const char *)secret_borrow(text).p) != 0) {
        verdict = (CK_RV)ERR_GET_REASON(ERR_peek_last_error()); /* libp11 puts the token's own code there */
        rc = pkcs11_pin_verdict(verdict, c->pin_file, c->token, err);
        if (rc == 0)
            rc = err_set(err, ERR_TOKEN, "token %s: libp11 cannot log in", c->token);
    }
    pkcs11_pin_tried(c->pin_file, c->token, verdict);
    return rc;
}

static int login(PKCS11_SLOT *slot, const struct tokend_config *c, const struct secret *pin, struct err *err)
{
    struct secret *text = NULL;
    if (secret_new(secret_len(pin) + 1, &text) != 0) /* libp11 wants a NUL */
        return err_set(err, ERR_NOMEM, "pin_file: out of memory");
    memcpy(secret_write(text), secret_borrow(pin).p, secret_len(pin));
    int rc = try_pin(slot, c, text, err);
    secret_free(text);
    return rc;
}

/* Leaves k->pkey NULL if libp11 cannot list the keys, as it cannot when an owner has an Ed25519 key in this token. */
static int find_key(struct leaf_key *k, PKCS11_SLOT *slot, struct err *err)
{
    PKCS11_KEY *keys = NULL;
    unsigned count = 0;
    if (PKCS11_enumerate_keys(slot->token, &keys, &count) != 0) {
        ERR_clear_error();
        return 0;
    }
    for (unsigned i = 0; i < count; i++)
        if (keys[i].label != NULL && str_equal(keys[i].label, IDENTITY_LABEL))
            k->pkey = PKCS11_get_private_key(&keys[i]);
    if (k->pkey == NULL)
        return err_set(err, ERR_KEYS, "token %s: libp11 finds no key \"%s\"", slot->token->label, IDENTITY_LABEL);
    return 0;
}

static int open_key(const struct tokend_config *c, const struct secret *pin, struct leaf_key *k, struct err *err)
{
    TRY(pkcs11_environment(c, err));
    if ((k->ctx = PKCS11_CTX_new()) == NULL)
        return err_set(err, ERR_NOMEM, "libp11: out of memory");
    if (PKCS11_CTX_load(k->ctx, c->module) != 0) {
        PKCS11_CTX_free(k->ctx); /* not loaded: must not be unloaded */
        k->ctx = NULL;
        return err_set(err, ERR_CONFIG, "module: libp11 cannot load %s", c->module);
    }
    if (PKCS11_enumerate_slots(k->ctx, &k->slots, &k->slot_count) != 0)
        return err_set(err, ERR_TOKEN, "libp11 cannot list the slots");
    PKCS11_SLOT *slot = find_slot(k, c->token);
    if (slot == NULL)
        return err_set(err, ERR_NOT_FOUND, "no token has the label \"%s\"", c->token);
    TRY(login(slot, c, pin, err));
    return find_key(k, slot, err);
}

/* libp11 needs a token without the log's Ed25519 keys, found by its label, in a module without peculiarities. It reads
 * every key of the token, which is fast enough only in SoftHSM. */
static bool suits_libp11(const struct tokend_config *c)
{
    return c->log_token[0] != '\0' && c->accept == 0 && c->module_parameters[0] == '\0' &&
           !pkcs11_slots_is_uri(c->token) && strstr(c->module, "libsofthsm2") != NULL;
}

/* The workers have verified the key's attributes, and each signature is verified against the certificate. */
static int open_directly(const struct tokend_config *c, const struct secret *pin, const uint8_t *public,
                         struct leaf_key *k, struct err *err)
{
    struct tokend_config main_only = *c;
    void *pkey = NULL;
    main_only.log_token[0] = main_only.log_module[0] = '\0';
    TRY(pkcs11_load(&main_only, &k->vault.p, err));
    TRY(pkcs11_login(&k->vault.p, &main_only, pin, false, err));
    TRY(keys_find_identity(&k->vault.p, &k->vault.keys, err));
    TRY(token_pkey_new(&k->vault, public, &pkey, err));
    k->pkey = pkey;
    return 0;
}

int leaf_key_open(const struct tokend_config *c, const struct secret *pin, const uint8_t *public, struct leaf_key **ret,
                  struct err *err)
{
    struct leaf_key *k = calloc(1, sizeof(*k));
    if (k == NULL)
        return err_set(err, ERR_NOMEM, "libp11: out of memory");
    int rc = suits_libp11(c) ? open_key(c, pin, k, err) : 0;
    if (rc == 0 && k->pkey == NULL) {
        unload_libp11(k);
        rc = open_directly(c, pin, public, k, err);
    }
    if (rc != 0)
        leaf_key_close(k);
    else
        *ret = k;
    return rc;
}

int leaf_identity(const struct tokend_config *c, struct buf *ret_der, struct err *err)
{
    struct buf pem;
    buf_init(&pem, 64 * 1024);
    int rc = file_read(c->identity, pem.max, &pem, err);
    if (rc == 0)
        rc = identity_cert_from_pem(buf_view(&pem), ret_der, err);
    buf_done(&pem);
    return rc == 0 ? 0 : err_wrap(err, ERR_CONFIG, "identity: %s", c->identity);
}

static int check(const struct msg_token_leaf *m, uint64_t now_ms, struct err *err)
{
    static const size_t prefix = EC_SPKI_LEN - EC_POINT_LEN;
    uint8_t spki[EC_SPKI_LEN];
    if (m->spki.len != EC_SPKI_LEN || ec_point_check(BYTES(m->spki.p + prefix, EC_POINT_LEN)) != 0)
        return err_set(err, ERR_FORMAT, "leaf: the key is not a P-256 SubjectPublicKeyInfo");
    ec_point_spki(m->spki.p + prefix, spki);
    if (!bytes_equal(m->spki, BYTES_OF(spki)))
        return err_set(err, ERR_FORMAT, "leaf: the key is not a P-256 SubjectPublicKeyInfo");
    uint64_t from = m->not_before_ms, to = m->not_after_ms;
    if (from > now_ms + LEAF_SKEW_MAX_MS || from + LEAF_SKEW_MAX_MS < now_ms)
        return err_set(err, ERR_EXPIRED, "leaf: not_before is too far from the current time");
    if (to <= from || to - from > LEAF_LIFETIME_MAX_MS)
        return err_set(err, ERR_EXPIRED, "leaf: the validity period is empty or longer than 7 days");
    return 0;
}

static int sign(struct leaf_key *k, struct bytes issuer, X509 *leaf, struct buf *ret_der, struct err *err)
{
    if (X509_sign(leaf, k->pkey, EVP_sha256()) <= 0)
        return err_set(err, ERR_TOKEN, "leaf: signing with the identity key failed");
    unsigned char *der = NULL;
    int len = i2d_X509(leaf, &der);
    if (len <= 0)
        return err_set(err, ERR_NOMEM, "leaf: out of memory");
    struct bytes view = BYTES(der, (size_t)len);
    int rc = 0;
    if (identity_issued(issuer, view) != 0)
        rc = err_set(err, ERR_KEYS, "leaf: the identity certificate does not belong to the token's identity key");
    else
        buf_put(ret_der, view);
    OPENSSL_free(der);
    if (rc == 0 && !buf_ok(ret_der))
        rc = err_set(err, ERR_TOO_LONG, "leaf: the certificate is too long");
    return rc;
}

int leaf_issue(struct leaf_key *k, struct bytes issuer, const char *node, const struct msg_token_leaf *m,
               uint64_t now_ms, struct buf *ret_der, struct err *err)
{
    char address[256];
    void *leaf = NULL;
    TRY(check(m, now_ms, err));
    if (m->address.len >= sizeof(address))
        return err_set(err, ERR_FORMAT, "leaf: the address is too long");
    if (m->address.len > 0)
        memcpy(address, m->address.p, m->address.len);
    address[m->address.len] = '\0';
    TRY(identity_leaf_template(issuer, m->spki, node, m->address.len > 0 ? address : NULL, false, m->not_before_ms,
                               m->not_after_ms, &leaf, err));
    int rc = sign(k, issuer, leaf, ret_der, err);
    X509_free(leaf);
    return rc;
}
