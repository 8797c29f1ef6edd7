/* issuers: verifies a chain link by link, because X509_verify_cert refuses Luna's. */
#include "common/key_attestation/issuers.h"

#define KEY_BITS_MAX 4096

/* A Luna may omit the zero that DER puts before a high bit, so both numbers are read as unsigned. */
static bool verify_ecdsa(EVP_PKEY *key, const EVP_MD *md, struct bytes data, struct bytes signature)
{
    struct cursor outer = {signature}, inner;
    struct bytes r, s;
    if (x509_take(&outer, V_ASN1_SEQUENCE, &inner.left) != 0 || x509_take(&inner, V_ASN1_INTEGER, &r) != 0 ||
        x509_take(&inner, V_ASN1_INTEGER, &s) != 0)
        return false;
    return outer.left.len + inner.left.len == 0 && key_verify_ecdsa(key, md, data, r, s);
}

bool issuers_has_signed(const X509 *signer, const EVP_MD *md, struct bytes data, struct bytes signature)
{
    EVP_PKEY *key = X509_get0_pubkey(signer);
    if (key == NULL || EVP_PKEY_get_bits(key) > KEY_BITS_MAX)
        return false;
    return key_verify_rsa(key, md, false, data, signature) || key_verify_rsa(key, md, true, data, signature) ||
           verify_ecdsa(key, md, data, signature);
}

/* The signed part is taken as it was received, because OpenSSL would encode it again. */
static bool split(struct bytes der, struct bytes *ret_signed, struct bytes *ret_signature)
{
    struct cursor outer = {der}, inner;
    struct bytes skipped, bits;
    if (x509_take(&outer, V_ASN1_SEQUENCE, &inner.left) != 0)
        return false;

    const struct bytes all = inner.left;
    if (x509_take(&inner, V_ASN1_SEQUENCE, &skipped) != 0)
        return false;
    const size_t signed_len = all.len - inner.left.len;

    if (x509_take(&inner, V_ASN1_SEQUENCE, &skipped) != 0 || x509_take(&inner, V_ASN1_BIT_STRING, &bits) != 0 ||
        bits.len == 0 || bits.p[0] != 0) /* the number of unused bits */
        return false;

    *ret_signed = BYTES(all.p, signed_len);
    *ret_signature = BYTES(bits.p + 1, bits.len - 1);
    return true;
}

static bool has_issued(const X509 *issuer, const struct bundle_item *subject)
{
    const X509_ALGOR *algorithm = NULL;
    X509_get0_signature(NULL, &algorithm, subject->certificate);
    if (X509_ALGOR_cmp(algorithm, X509_get0_tbs_sigalg(subject->certificate)) != 0)
        return false;

    /* A collision in a weaker hash could carry a signature over to another certificate. */
    int digest = NID_undef;
    if (OBJ_find_sigid_algs(X509_get_signature_nid(subject->certificate), &digest, NULL) != 1)
        return false;
    if (digest != NID_sha256 && digest != NID_sha384 && digest != NID_sha512)
        return false;

    struct bytes signed_part, signature;
    return split(subject->data, &signed_part, &signature) &&
           issuers_has_signed(issuer, EVP_get_digestbynid(digest), signed_part, signature);
}

static bool is_root(const X509 *x)
{
    return X509_NAME_cmp(X509_get_subject_name(x), X509_get_issuer_name(x)) == 0;
}

static int refuse(const X509_NAME *name, const char *what, struct err *err)
{
    char text[160] = "";
    (void)X509_NAME_oneline(name, text, sizeof(text)); /* it escapes what is not printable */
    return err_set(err, ERR_SIGNATURE, "the certificate %s %s", text, what);
}

/* Replaces *subject with the certificate that issued it. */
static int find_issuer(struct bundle *b, struct bundle_item **subject, struct err *err)
{
    const X509_NAME *name = X509_get_issuer_name((*subject)->certificate);
    bool is_present = false;
    for (struct bundle_item *item = b->at; item < b->at + b->count; item++) {
        if (item->certificate == NULL || X509_NAME_cmp(X509_get_subject_name(item->certificate), name) != 0)
            continue;
        is_present = true;
        if (has_issued(item->certificate, *subject)) {
            *subject = item;
            return 0;
        }
    }

    if (is_present)
        return refuse(X509_get_subject_name((*subject)->certificate), "has a wrong or weak signature", err);
    return refuse(name, "is missing: give every certificate from the device's up to the vendor's root", err);
}

/* `position` is 0 for the leaf. */
static int check_constraints(X509 *x, size_t position, struct err *err)
{
    const uint32_t flags = X509_get_extension_flags(x);
    if ((flags & (EXFLAG_INVALID | EXFLAG_CRITICAL)) != 0)
        return refuse(X509_get_subject_name(x), "has a malformed or unknown critical extension", err);
    if (position == 0)
        return 0;

    /* An issuer must be a CA, or the user of an attested key could issue statements with that key. */
    const long below_max = X509_get_pathlen(x);
    bool is_ca = (flags & EXFLAG_CA) != 0 && (X509_get_key_usage(x) & KU_KEY_CERT_SIGN) != 0;
    if (!is_ca || (below_max >= 0 && position - 1 > (size_t)below_max))
        return refuse(X509_get_subject_name(x), "may not issue the certificates below it", err);
    return 0;
}

int issuers_find(struct bundle *b, struct bundle_item *leaf, struct issuers *ret, struct err *err)
{
    struct issuers found = {.count = 0};
    struct bundle_item *item = leaf;
    for (;;) {
        item->is_used = true;
        found.at[found.count++] = item->certificate;
        if (is_root(item->certificate))
            break;

        if (found.count == ISSUERS_MAX)
            return err_set(err, ERR_SIGNATURE, "a chain has more than %u certificates", ISSUERS_MAX);
        TRY(check_constraints(item->certificate, found.count - 1, err));
        TRY(find_issuer(b, &item, err));
    }

    if (found.count < 3)
        return refuse(X509_get_subject_name(leaf->certificate), "was not issued by a device", err);

    sha256(item->data, found.root);
    *ret = found;
    return 0;
}
