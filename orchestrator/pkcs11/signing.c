/* signing: a table of mechanisms. Hashing is done here, so the nodes see only a digest, except with EdDSA. */
#include "orchestrator/pkcs11/signing.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

static const struct hash {
    CK_MECHANISM_TYPE mechanism;
    CK_RSA_PKCS_MGF_TYPE mgf;
    size_t len;
    const EVP_MD *(*md)(void);
} hashes[] = {
    {CKM_SHA256, CKG_MGF1_SHA256, 32, EVP_sha256},
    {CKM_SHA384, CKG_MGF1_SHA384, 48, EVP_sha384},
    {CKM_SHA512, CKG_MGF1_SHA512, 64, EVP_sha512},
};

enum family { ECDSA, EDDSA, PKCS1, PSS };

static const struct mechanism {
    CK_MECHANISM_TYPE type;
    enum family family;
    const struct hash *hash; /* NULL: the mechanism does not hash */
} mechanisms[] = {
    {CKM_ECDSA, ECDSA, NULL},
    {CKM_ECDSA_SHA256, ECDSA, &hashes[0]},
    {CKM_ECDSA_SHA384, ECDSA, &hashes[1]},
    {CKM_ECDSA_SHA512, ECDSA, &hashes[2]},
    {CKM_EDDSA, EDDSA, NULL},
    {CKM_RSA_PKCS, PKCS1, NULL},
    {CKM_SHA256_RSA_PKCS, PKCS1, &hashes[0]},
    {CKM_SHA384_RSA_PKCS, PKCS1, &hashes[1]},
    {CKM_SHA512_RSA_PKCS, PKCS1, &hashes[2]},
    {CKM_RSA_PKCS_PSS, PSS, NULL},
    {CKM_SHA256_RSA_PKCS_PSS, PSS, &hashes[0]},
    {CKM_SHA384_RSA_PKCS_PSS, PSS, &hashes[1]},
    {CKM_SHA512_RSA_PKCS_PSS, PSS, &hashes[2]},
};
_Static_assert(COUNT_OF(mechanisms) <= SIGNING_MECHANISMS_MAX, "signing_mechanisms needs room for all");

struct signing {
    const struct mechanism *mechanism;
    enum key_type type;
    size_t pss_digest_len;
    EVP_MD_CTX *hasher; /* NULL: the data is collected */
    size_t len;
    uint8_t data[SIGN_MESSAGE_MAX];
};

/* ---- mechanisms */

static const struct mechanism *find_mechanism(CK_MECHANISM_TYPE type)
{
    for (size_t i = 0; i < COUNT_OF(mechanisms); i++)
        if (mechanisms[i].type == type)
            return &mechanisms[i];
    return NULL;
}

static bool fits(const struct mechanism *m, enum key_type type)
{
    if (key_type_is_rsa(type))
        return m->family == PKCS1 || m->family == PSS;
    return m->family == (type == KEY_TYPE_ED25519 ? EDDSA : ECDSA);
}

size_t signing_mechanisms(enum key_type type, CK_MECHANISM_TYPE ret[SIGNING_MECHANISMS_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < COUNT_OF(mechanisms); i++)
        if (type == KEY_TYPE_COUNT || fits(&mechanisms[i], type))
            ret[count++] = mechanisms[i].type;
    return count;
}

CK_RV signing_mechanism_info(CK_MECHANISM_TYPE mechanism, CK_MECHANISM_INFO *ret)
{
    const struct mechanism *m = find_mechanism(mechanism);
    if (m == NULL)
        return CKR_MECHANISM_INVALID;

    if (m->family == ECDSA)
        *ret = (CK_MECHANISM_INFO){256, 384, CKF_HW | CKF_SIGN | CKF_EC_F_P | CKF_EC_NAMEDCURVE | CKF_EC_UNCOMPRESS};
    else if (m->family == EDDSA)
        *ret = (CK_MECHANISM_INFO){255, 256, CKF_HW | CKF_SIGN};
    else
        *ret = (CK_MECHANISM_INFO){2048, 4096, CKF_HW | CKF_SIGN};
    return CKR_OK;
}

/* ---- one operation */

static CK_RV refuse(CK_RV rv, const char *why, struct err *err)
{
    (void)err_set(err, ERR_USAGE, "%s", why);
    return rv;
}

/* Returns the length of the digest, or 0 if the parameters are not supported. */
static size_t read_pss_parameters(const CK_MECHANISM *given, const struct mechanism *m)
{
    CK_RSA_PKCS_PSS_PARAMS p;
    if (given->pParameter == NULL || given->ulParameterLen != sizeof(p))
        return 0;

    memcpy(&p, given->pParameter, sizeof(p));
    for (const struct hash *h = hashes; h < hashes + COUNT_OF(hashes); h++)
        if (p.hashAlg == h->mechanism && p.mgf == h->mgf && p.sLen == h->len && (m->hash == NULL || m->hash == h))
            return h->len;
    return 0;
}

CK_RV signing_new(const CK_MECHANISM *mechanism, enum key_type type, struct signing **ret, struct err *err)
{
    const struct mechanism *m = find_mechanism(mechanism->mechanism);
    if (m == NULL || !fits(m, type))
        return CKR_MECHANISM_INVALID;

    const size_t pss_digest_len = m->family == PSS ? read_pss_parameters(mechanism, m) : 0;
    if (m->family == PSS && pss_digest_len == 0)
        return refuse(CKR_MECHANISM_PARAM_INVALID,
                      "PSS needs SHA-256, SHA-384 or SHA-512, the same hash in MGF1, and a salt as long as the digest; "
                      "if the program cannot be set to that, use PKCS#1 v1.5",
                      err);
    if (m->family == EDDSA && mechanism->ulParameterLen != 0)
        return refuse(CKR_MECHANISM_PARAM_INVALID, "only pure Ed25519 is supported, without a context", err);

    struct signing *s = calloc(1, sizeof(*s));
    if (s == NULL)
        return CKR_HOST_MEMORY;
    s->mechanism = m;
    s->type = type;
    s->pss_digest_len = pss_digest_len;

    if (m->hash != NULL) {
        s->hasher = EVP_MD_CTX_new();
        if (s->hasher == NULL || EVP_DigestInit_ex(s->hasher, m->hash->md(), NULL) != 1) {
            signing_free(s);
            return CKR_HOST_MEMORY;
        }
    }

    *ret = s;
    return CKR_OK;
}

CK_RV signing_update(struct signing *s, struct bytes data, struct err *err)
{
    if (data.len == 0)
        return CKR_OK;
    if (s->hasher != NULL)
        return EVP_DigestUpdate(s->hasher, data.p, data.len) == 1 ? CKR_OK : CKR_FUNCTION_FAILED;

    if (data.len > sizeof(s->data) - s->len)
        return refuse(CKR_DATA_LEN_RANGE, "a mechanism that does not hash, such as EdDSA, takes at most 4096 bytes",
                      err);
    memcpy(s->data + s->len, data.p, data.len);
    s->len += data.len;
    return CKR_OK;
}

/* ECDSA reads the leftmost bits of a digest as a number, so neither leading zeros nor cutting the end to the curve's
 * size changes the signature. */
static CK_RV finish_ecdsa(struct signing *s)
{
    const size_t curve_len = key_type_signature_len(s->type) / 2;
    if (s->len == 0 || s->len > SIGN_DIGEST_MAX)
        return CKR_DATA_LEN_RANGE;
    if (sign_scheme_takes(sign_scheme_default(s->type), s->len))
        return CKR_OK;

    const size_t used = min_size(s->len, curve_len);
    memmove(s->data + curve_len - used, s->data, used);
    memset(s->data, 0, curve_len - used);
    s->len = curve_len;
    return CKR_OK;
}

/* CKM_RSA_PKCS gets a DigestInfo, of which the nodes get only the digest. */
static CK_RV finish_digest_info(struct signing *s, struct err *err)
{
    uint8_t expected[SIGN_DIGEST_INFO_MAX];
    for (size_t i = 0; i < COUNT_OF(hashes) && hashes[i].len <= s->len; i++) {
        const struct bytes digest = BYTES(s->data + s->len - hashes[i].len, hashes[i].len);
        if (!bytes_equal(BYTES(expected, sign_scheme_digest_info(digest, expected)), BYTES(s->data, s->len)))
            continue;
        memmove(s->data, digest.p, digest.len);
        s->len = digest.len;
        return CKR_OK;
    }
    return refuse(CKR_DATA_INVALID, "an RSA key signs only a DigestInfo of SHA-256, SHA-384 or SHA-512", err);
}

static CK_RV finish(struct signing *s, struct err *err)
{
    switch (s->mechanism->family) {
    case ECDSA:
        return finish_ecdsa(s);
    case PKCS1:
        return s->hasher != NULL ? CKR_OK : finish_digest_info(s, err);
    case PSS:
        return s->len == s->pss_digest_len ? CKR_OK : CKR_DATA_LEN_RANGE;
    default:
        return s->len > 0 ? CKR_OK : CKR_DATA_LEN_RANGE;
    }
}

CK_RV signing_finish(struct signing *s, struct bytes *ret_input, struct err *err)
{
    if (s->hasher != NULL) {
        if (EVP_DigestFinal_ex(s->hasher, s->data, NULL) != 1)
            return CKR_FUNCTION_FAILED;
        s->len = s->mechanism->hash->len;
    }

    CK_RV rv = finish(s, err);
    if (rv == CKR_OK)
        *ret_input = BYTES(s->data, s->len);
    return rv;
}

bool signing_uses_pss(const struct signing *s)
{
    return s->mechanism->family == PSS;
}

void signing_free(struct signing *s)
{
    if (s != NULL)
        EVP_MD_CTX_free(s->hasher);
    free(s);
}
