/* credential: builds a TPM2B_ID_OBJECT (HMAC and encrypted secret), followed by a TPM2B_ENCRYPTED_SECRET (their
 * seed).
 *
 * Every hash is the EK's name algorithm. Source: TPM 2.0 Library Part 1 §24 (credential
 * protection), §11.4.10 (KDFa, KDFe), annexes B and C (secret sharing by RSA and ECC). */
#include "orchestrator/attest/credential.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/evidence/tpm2/tpm2_wire.h"
#include "orchestrator/attest/tpm_key.h"
#include <openssl/core_names.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/rsa.h>
#include <string.h>
#include <tss2/tss2_mu.h>

#define IDENTITY_LEN (2 + CREDENTIAL_SECRET_LEN)
#define NAME_LEN_MAX (2 + EVP_MAX_MD_SIZE)
static const char label[] = "IDENTITY"; /* its NUL counts */

struct making {
    TPMT_PUBLIC ek;
    EVP_PKEY *key; /* the EK as an OpenSSL key */
    const EVP_MD *md;
    size_t md_len;
    uint8_t name[NAME_LEN_MAX]; /* of the AK */
    size_t name_len;
    uint8_t *seed, *scratch;                /* [EVP_MAX_MD_SIZE] each, in locked memory */
    uint8_t shared[TPM2_MAX_RSA_KEY_BYTES]; /* the seed, as the TPM gets it */
    size_t shared_len;
};

static bool share_by_rsa(struct making *m)
{
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new(m->key, NULL);
    OSSL_PARAM params[] = {
        OSSL_PARAM_construct_octet_string(OSSL_ASYM_CIPHER_PARAM_OAEP_LABEL, (void *)label, sizeof(label)),
        OSSL_PARAM_construct_end()};
    m->shared_len = sizeof(m->shared);

    bool ok = ctx != NULL && RAND_priv_bytes(m->seed, (int)m->md_len) == 1 && EVP_PKEY_encrypt_init(ctx) == 1 &&
              EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_OAEP_PADDING) == 1 &&
              EVP_PKEY_CTX_set_rsa_oaep_md(ctx, m->md) == 1 && EVP_PKEY_CTX_set_params(ctx, params) == 1 &&
              EVP_PKEY_encrypt(ctx, m->shared, &m->shared_len, m->seed, m->md_len) == 1;

    EVP_PKEY_CTX_free(ctx);
    return ok;
}

/* Performs ECDH between a new key and the EK. Z, which is as long as a coordinate, goes to scratch. */
static bool agree(struct making *m, TPMS_ECC_POINT *ret)
{
    bool p256 = m->ek.parameters.eccDetail.curveID == TPM2_ECC_NIST_P256;
    EVP_PKEY *own = EVP_PKEY_Q_keygen(NULL, NULL, "EC", p256 ? "P-256" : "P-384");
    EVP_PKEY_CTX *ctx = own != NULL ? EVP_PKEY_CTX_new(own, NULL) : NULL;
    uint8_t *point = NULL;
    size_t len = EVP_MAX_MD_SIZE;

    bool ok = ctx != NULL && EVP_PKEY_derive_init(ctx) == 1 && EVP_PKEY_derive_set_peer(ctx, m->key) == 1 &&
              EVP_PKEY_derive(ctx, m->scratch, &len) == 1 &&
              EVP_PKEY_get1_encoded_public_key(own, &point) == 1 + 2 * len;
    if (ok) {
        ret->x.size = (UINT16)len;
        ret->y.size = (UINT16)len;
        memcpy(ret->x.buffer, point + 1, len);
        memcpy(ret->y.buffer, point + 1 + len, len);
    }

    OPENSSL_free(point);
    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(own);
    return ok;
}

/* KDFe: seed = H(u32be 1 ‖ Z ‖ label ‖ x of the new key ‖ x of the EK). */
static bool share_by_ecc(struct making *m)
{
    const TPM2B_ECC_PARAMETER *x = &m->ek.unique.ecc.x;
    TPMS_ECC_POINT own = {0};
    if (!agree(m, &own))
        return false;

    const struct bytes in[] = {BYTES("\0\0\0\1", 4), BYTES(m->scratch, own.x.size), BYTES_OF(label),
                               BYTES(own.x.buffer, own.x.size), BYTES(x->buffer, x->size)};
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool ok = ctx != NULL && EVP_DigestInit_ex(ctx, m->md, NULL) == 1;
    for (size_t i = 0; ok && i < COUNT_OF(in); i++)
        ok = EVP_DigestUpdate(ctx, in[i].p, in[i].len) == 1;
    ok = ok && EVP_DigestFinal_ex(ctx, m->seed, NULL) == 1;
    EVP_MD_CTX_free(ctx);

    return ok && Tss2_MU_TPMS_ECC_POINT_Marshal(&own, m->shared, sizeof(m->shared), &m->shared_len) == 0;
}

/* KDFa, one block, into scratch: HMAC(seed, u32be 1 ‖ use NUL ‖ context ‖ u32be bits). */
static bool kdfa(struct making *m, const char *use, struct bytes context, size_t bits)
{
    CLEANUP(buf_done) struct buf in = {.max = 128};
    buf_u32be(&in, 1);
    buf_put(&in, BYTES(use, strlen(use) + 1));
    buf_put(&in, context);
    buf_u32be(&in, (uint32_t)bits);

    return buf_ok(&in) && HMAC(m->md, m->seed, (int)m->md_len, in.p, in.len, m->scratch, NULL) != NULL;
}

static bool encrypt_identity(struct making *m, const struct secret *secret, uint8_t ret[IDENTITY_LEN])
{
    static const uint8_t iv[16] = {0}; /* as the specification says: the key is used once */
    static const uint8_t length[2] = {0, CREDENTIAL_SECRET_LEN};
    size_t bits = m->ek.parameters.asymDetail.symmetric.keyBits.aes;
    const EVP_CIPHER *aes = bits == 128 ? EVP_aes_128_cfb128() : EVP_aes_256_cfb128();
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    int n = 0;

    bool ok = ctx != NULL && kdfa(m, "STORAGE", BYTES(m->name, m->name_len), bits) &&
              EVP_EncryptInit_ex(ctx, aes, NULL, m->scratch, iv) == 1 &&
              EVP_EncryptUpdate(ctx, ret, &n, length, 2) == 1 &&
              EVP_EncryptUpdate(ctx, ret + 2, &n, secret_borrow(secret).p, CREDENTIAL_SECRET_LEN) == 1;
    EVP_CIPHER_CTX_free(ctx);
    return ok;
}

static bool wrap(struct making *m, const struct secret *secret, struct buf *out)
{
    bool is_shared = m->ek.type == TPM2_ALG_RSA ? share_by_rsa(m) : share_by_ecc(m);
    uint8_t covered[IDENTITY_LEN + NAME_LEN_MAX];
    if (!is_shared || !encrypt_identity(m, secret, covered))
        return false;

    /* The HMAC covers the AK's name, so the TPM releases the secret only if it holds that key too. */
    uint8_t mac[EVP_MAX_MD_SIZE];
    memcpy(covered + IDENTITY_LEN, m->name, m->name_len);
    if (!kdfa(m, "INTEGRITY", BYTES_NONE, 8 * m->md_len) ||
        HMAC(m->md, m->scratch, (int)m->md_len, covered, IDENTITY_LEN + m->name_len, mac, NULL) == NULL)
        return false;

    buf_u16be(out, (uint16_t)(2 + m->md_len + IDENTITY_LEN));
    buf_u16be(out, (uint16_t)m->md_len);
    buf_put(out, BYTES(mac, m->md_len));
    buf_put(out, BYTES(covered, IDENTITY_LEN));
    buf_u16be(out, (uint16_t)m->shared_len);
    buf_put(out, BYTES(m->shared, m->shared_len));
    return buf_ok(out);
}

/* Applies the same checks to the AK as a node will. */
static int take_ak(struct making *m, struct bytes area, struct err *err)
{
    struct tpm2_public checked;
    TPMT_PUBLIC ak;
    unsigned len = 0;
    TRY(tpm2_public_parse(area, &checked, err));
    TRY(tpm2_public_check_ak(&checked, err));
    TRY(tpm_key_read(area, &ak, err));

    const EVP_MD *md = tpm_key_digest(ak.nameAlg);
    if (md == NULL || EVP_Digest(area.p, area.len, m->name + 2, &len, md, NULL) != 1)
        return err_set(err, ERR_EVIDENCE, "its name algorithm is not SHA-2");

    m->name[0] = (uint8_t)(ak.nameAlg >> 8);
    m->name[1] = (uint8_t)ak.nameAlg;
    m->name_len = 2 + (size_t)len;
    return 0;
}

static int take_ek(struct making *m, struct bytes area, struct err *err)
{
    TRY(tpm_key_read(area, &m->ek, err));
    if (tpm_key_ek_kind(&m->ek) == NULL)
        return err_set(err, ERR_EVIDENCE, "it does not match any TCG template");

    m->md = tpm_key_digest(m->ek.nameAlg);
    m->md_len = (size_t)EVP_MD_get_size(m->md);
    m->key = tpm_key_import(&m->ek);
    if (m->key == NULL)
        return err_set(err, ERR_EVIDENCE, "not a valid public key");
    return 0;
}

int credential_make(struct bytes ek, struct bytes ak, struct secret **ret_secret, struct buf *out, struct err *err)
{
    struct making m = {0};
    struct secret *secret = NULL, *keys = NULL;
    int rc = take_ek(&m, ek, err);
    if (rc != 0)
        return err_wrap(err, rc, "endorsement key");

    rc = take_ak(&m, ak, err);
    if (rc != 0) {
        EVP_PKEY_free(m.key);
        return err_wrap(err, rc, "attestation key");
    }

    rc = secret_random(CREDENTIAL_SECRET_LEN, &secret);
    if (rc == 0)
        rc = secret_new((size_t)2 * EVP_MAX_MD_SIZE, &keys);
    if (rc == 0) {
        m.seed = secret_write(keys);
        m.scratch = m.seed + EVP_MAX_MD_SIZE;
        rc = wrap(&m, secret, out) ? 0 : ERR_INTERNAL;
    }

    secret_free(keys);
    EVP_PKEY_free(m.key);

    if (rc != 0) {
        secret_free(secret);
        return err_set(err, rc, "cannot create the credential");
    }
    *ret_secret = secret;
    return 0;
}
