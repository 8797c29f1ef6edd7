/* owner_sign: prepares the token's input, signs it, and verifies the signature. */
#include "node/tokend/owner_sign.h"

#define P384_DIGEST_MAX 48

static CK_RSA_PKCS_PSS_PARAMS pss_parameters(size_t digest_len)
{
    if (digest_len == 32)
        return (CK_RSA_PKCS_PSS_PARAMS){CKM_SHA256, CKG_MGF1_SHA256, digest_len};
    if (digest_len == 48)
        return (CK_RSA_PKCS_PSS_PARAMS){CKM_SHA384, CKG_MGF1_SHA384, digest_len};
    return (CK_RSA_PKCS_PSS_PARAMS){CKM_SHA512, CKG_MGF1_SHA512, digest_len};
}

static int sign(struct vault *v, const struct owner_key *key, enum sign_scheme scheme, struct bytes data, uint8_t *ret,
                struct err *err)
{
    uint8_t digest_info[SIGN_DIGEST_INFO_MAX];
    CK_RSA_PKCS_PSS_PARAMS pss = pss_parameters(data.len);
    CK_MECHANISM m = {CKM_ECDSA, NULL, 0};
    if (scheme == SIGN_SCHEME_P384 && data.len > P384_DIGEST_MAX) {
        data.len = P384_DIGEST_MAX; /* ECDSA ignores the rest, and some tokens refuse it */
    } else if (scheme == SIGN_SCHEME_EDDSA) {
        m.mechanism = v->p.dialect.eddsa;
    } else if (scheme == SIGN_SCHEME_PKCS1) {
        m.mechanism = CKM_RSA_PKCS;
        data = BYTES(digest_info, sign_scheme_digest_info(data, digest_info));
    } else if (scheme == SIGN_SCHEME_PSS) {
        m = (CK_MECHANISM){CKM_RSA_PKCS_PSS, &pss, sizeof(pss)};
    }

    const struct partition *t = &v->p.token[PKCS11_MAIN];
    CK_ULONG len = key_type_signature_len(key->type);
    TRY(pkcs11_ok(t->call->C_SignInit(t->session, &m, key->private), err, "C_SignInit"));
    TRY(pkcs11_ok(t->call->C_Sign(t->session, (CK_BYTE *)(uintptr_t)data.p, data.len, ret, &len), err, "C_Sign"));
    if (len != key_type_signature_len(key->type))
        return err_set(err, ERR_TOKEN, "C_Sign returned %lu bytes", len);
    return 0;
}

/* A faulty RSA or Ed25519 signature can reveal the private key, so it must not reach the workload. */
int owner_sign(struct vault *v, const struct owner_key *key, enum sign_scheme scheme, struct bytes data,
               uint8_t ret[KEY_TYPE_SIGNATURE_MAX], struct err *err)
{
    if (!sign_scheme_fits(scheme, key->type))
        return err_set(err, ERR_KEYS, "the key in the token has the type %s, and the envelope names another type",
                       key_type_name(key->type));
    if (!sign_scheme_takes(scheme, data.len))
        return err_set(err, ERR_FORMAT, "a key of type %s cannot sign %zu bytes", key_type_name(key->type), data.len);

    TRY(sign(v, key, scheme, data, ret, err));
    if (scheme == SIGN_SCHEME_P256 || scheme == SIGN_SCHEME_P384)
        return 0;

    int rc = sign_scheme_verify(scheme, key->type, key->public, data, BYTES(ret, key_type_signature_len(key->type)));
    if (rc == ERR_SIGNATURE)
        return err_set(err, ERR_KEYS, "the token's signature does not match the public key, and was discarded");
    if (rc != 0)
        return err_set(err, rc, "the token's signature cannot be verified");
    return 0;
}
