/* ek_certificate: checks the key, the purpose and the chain of an EK certificate. */
#include "orchestrator/attest/ek_certificate.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/crypto/openssl_cleanup.h"
#include "orchestrator/attest/padded_serial.h"
#include "orchestrator/attest/tpm_key.h"
#include <openssl/x509v3.h>

#define OID_EK_CERTIFICATE "\x67\x81\x05\x08\x01" /* 2.23.133.8.1 */
#define SECURITY_LEVEL 2                          /* no SHA-1, no RSA below 2048 bits */

/* A vendor's root may certify other things too. Not every vendor states the usages. */
static bool is_for_an_ek(X509 *leaf)
{
    int found = 0;
    EXTENDED_KEY_USAGE *usages = X509_get_ext_d2i(leaf, NID_ext_key_usage, &found, NULL);
    bool ok = found == -1; /* absent */
    for (int i = 0; !ok && i < sk_ASN1_OBJECT_num(usages); i++) {
        const ASN1_OBJECT *usage = sk_ASN1_OBJECT_value(usages, i);
        ok = bytes_is(BYTES(OBJ_get0_data(usage), OBJ_length(usage)), OID_EK_CERTIFICATE);
    }
    EXTENDED_KEY_USAGE_free(usages);

    return ok && X509_check_ca(leaf) == 0 && (X509_get_key_usage(leaf) & (KU_KEY_ENCIPHERMENT | KU_KEY_AGREEMENT)) != 0;
}

static const char *issuer_of(const X509 *certificate, char ret[EK_CERTIFICATE_NAME_MAX])
{
    ret[0] = '\0';
    if (certificate != NULL)
        (void)X509_NAME_oneline(X509_get_issuer_name(certificate), ret, EK_CERTIFICATE_NAME_MAX);
    return ret;
}

static bool is_revoked(const struct cert_bundle *trusted, X509 *certificate)
{
    for (int i = 0; i < sk_X509_CRL_num(trusted->crls); i++)
        if (X509_CRL_get0_by_cert(sk_X509_CRL_value(trusted->crls, i), NULL, certificate) == 1)
            return true;
    return false;
}

static int check_revocations(const struct cert_bundle *trusted, const STACK_OF(X509) * chain, struct err *err)
{
    char name[EK_CERTIFICATE_NAME_MAX];
    for (int i = 0; i < sk_X509_num(chain); i++)
        if (is_revoked(trusted, sk_X509_value(chain, i)))
            return err_set(err, ERR_REVOKED, "%s has revoked a certificate of the EK's chain",
                           issuer_of(sk_X509_value(chain, i), name));
    return 0;
}

static int on_verified(int ok, X509_STORE_CTX *ctx)
{
    if (ok == 1 || X509_STORE_CTX_get_error(ctx) != X509_V_ERR_CERT_SIGNATURE_FAILURE)
        return ok;

    const X509 *issuer = sk_X509_value(X509_STORE_CTX_get0_chain(ctx), X509_STORE_CTX_get_error_depth(ctx) + 1);
    return issuer != NULL &&
           (padded_serial_is_signed_by(X509_STORE_CTX_get_current_cert(ctx), issuer) || mutant("PADDED_SERIAL"));
}

/* Returns X509_V_OK, or the reason why the chain is not valid. */
static int verify(X509_STORE_CTX *ctx, const struct cert_bundle *trusted, const struct cert_bundle *presented,
                  uint64_t now_ms, unsigned long flags)
{
    X509_STORE_CTX_cleanup(ctx);
    if (X509_STORE_CTX_init(ctx, NULL, cert_bundle_at(presented, 0), presented->certificates) != 1)
        return X509_V_ERR_OUT_OF_MEM;

    X509_STORE_CTX_set0_trusted_stack(ctx, trusted->certificates);
    X509_STORE_CTX_set_time(ctx, 0, (time_t)(now_ms / 1000));
    X509_STORE_CTX_set_flags(ctx, flags);
    X509_STORE_CTX_set_verify_cb(ctx, on_verified);
    X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(ctx), SECURITY_LEVEL);
    if (X509_verify_cert(ctx) == 1)
        return X509_V_OK;

    const int error = X509_STORE_CTX_get_error(ctx);
    return error != X509_V_OK ? error : X509_V_ERR_UNSPECIFIED;
}

/* Microsoft's bundle has AMD's issuing CAs without their roots. A partial chain ends at the lowest trusted CA, so it is
 * the second choice: the first attempt also sees the dates and revocations of the CAs above. */
static int check_chain(const struct cert_bundle *trusted, const struct cert_bundle *presented, uint64_t now_ms,
                       char name[EK_CERTIFICATE_NAME_MAX], struct err *err)
{
    CLEANUP_POINTER(X509_STORE_CTX_free) X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    if (ctx == NULL)
        return err_nomem(err);

    int error = verify(ctx, trusted, presented, now_ms, 0);
    TRY(check_revocations(trusted, X509_STORE_CTX_get0_chain(ctx), err));
    if (error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT) /* the issuer of a trusted certificate */
        error = verify(ctx, trusted, presented, now_ms, X509_V_FLAG_PARTIAL_CHAIN);
    if (error != X509_V_OK)
        return err_set(err, ERR_EVIDENCE, "the EK's certificate has no valid chain to a trusted root: %s (issuer: %s)",
                       X509_verify_cert_error_string(error), issuer_of(X509_STORE_CTX_get_current_cert(ctx), name));

    const STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(ctx);
    const X509 *top = sk_X509_value(chain, sk_X509_num(chain) - 1);
    (void)X509_NAME_oneline(X509_get_subject_name(top), name, EK_CERTIFICATE_NAME_MAX);
    return 0;
}

static int check_leaf(const struct cert_bundle *trusted, const TPMT_PUBLIC *ek, const struct cert_bundle *presented,
                      uint64_t now_ms, char ret_root[EK_CERTIFICATE_NAME_MAX], struct err *err)
{
    X509 *leaf = cert_bundle_at(presented, 0);

    /* A certificate is public, so without this check a device could present that of another TPM. */
    if (!tpm_key_is_certified(ek, leaf))
        return err_set(err, ERR_EVIDENCE, "the EK's certificate is for a different key than the EK");
    if (!is_for_an_ek(leaf))
        return err_set(err, ERR_EVIDENCE, "the EK's certificate was issued for another purpose");
    return check_chain(trusted, presented, now_ms, ret_root, err);
}

int ek_certificate_verify(const struct cert_bundle *trusted, struct bytes ek, struct bytes certificates,
                          uint64_t now_ms, char ret_root[EK_CERTIFICATE_NAME_MAX], struct err *err)
{
    TPMT_PUBLIC key;
    TRY(tpm_key_read(ek, &key, err));

    CLEANUP(cert_bundle_done) struct cert_bundle presented = {0};
    if (cert_bundle_add(&presented, certificates, NULL) != 0 || cert_bundle_at(&presented, 0) == NULL)
        return err_set(err, ERR_FORMAT, "the EK's certificate cannot be read");
    return check_leaf(trusted, &key, &presented, now_ms, ret_root, err);
}

bool ek_certificate_issuer(struct bytes certificates, struct buf *out)
{
    char name[EK_CERTIFICATE_NAME_MAX] = "";
    CLEANUP(cert_bundle_done) struct cert_bundle b = {0};
    if (cert_bundle_add(&b, certificates, NULL) != 0)
        return false;

    (void)X509_NAME_get_text_by_NID(X509_get_issuer_name(cert_bundle_at(&b, 0)), NID_commonName, name, sizeof(name));
    buf_printable(out, bytes_str(name));
    return true;
}
