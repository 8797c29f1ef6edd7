/* yubihsm: the certificate that a YubiHSM 2 issues for one of its keys.
 *
 * Source: Yubico's YubiHSM 2 documentation, "Attestation". */
#include "common/key_attestation/vendor.h"

#define OID_SERIAL "1.3.6.1.4.1.41482.4.2"
#define OID_ORIGIN "1.3.6.1.4.1.41482.4.3"
#define OID_CAPABILITIES "1.3.6.1.4.1.41482.4.5"
#define ORIGIN_GENERATED 0x01u /* a key that was imported, with or without wrapping, has other bits */
#define CAPABILITY_EXPORTABLE_UNDER_WRAP (UINT64_C(1) << 16)

static bool is_statement(const struct bundle_item *item)
{
    return item->certificate != NULL && x509_extension(item->certificate, OID_ORIGIN).len > 0;
}

/* The extension is a BIT STRING that holds a big-endian number of `len` bytes. */
static bool read_bits(const X509 *x, const char *oid, size_t len, uint64_t *ret)
{
    struct cursor c = {x509_extension(x, oid)};
    struct bytes bits;
    if (x509_take(&c, V_ASN1_BIT_STRING, &bits) != 0 || bits.len != len + 1 || bits.p[0] != 0)
        return false;

    *ret = 0;
    for (size_t i = 1; i <= len; i++)
        *ret = *ret << 8 | bits.p[i];
    return true;
}

static bool read_serial(const X509 *x, uint64_t *ret)
{
    return x509_take_number(&(struct cursor){x509_extension(x, OID_SERIAL)}, ret) == 0;
}

static int verify(struct bundle *b, struct bundle_item *statement, struct vendor_claims *claims, struct err *err)
{
    X509 *leaf = statement->certificate;
    uint64_t leaf_serial = 0;
    TRY(issuers_find(b, statement, &claims->issuers, err));

    /* Yubico's newer root also certifies YubiKeys. Only the certificate of a YubiHSM has this serial number. */
    if (!read_serial(claims->issuers.at[1], &claims->serial) || !read_serial(leaf, &leaf_serial) ||
        leaf_serial != claims->serial)
        return err_set(err, ERR_INTEGRITY, "it was not signed by the factory key of the YubiHSM that it names");

    uint64_t origin = 0, capabilities = 0;
    if (!read_bits(leaf, OID_ORIGIN, 1, &origin) || !read_bits(leaf, OID_CAPABILITIES, 8, &capabilities))
        return err_set(err, ERR_FORMAT, "it lacks the key's origin or capabilities");
    if (origin != ORIGIN_GENERATED)
        return err_set(err, ERR_INTEGRITY, "the key was imported, not generated in the HSM");
    if ((capabilities & CAPABILITY_EXPORTABLE_UNDER_WRAP) != 0)
        return err_set(err, ERR_INTEGRITY, "the key can be exported: it has the capability exportable-under-wrap");

    claims->key = X509_get_pubkey(leaf);
    return 0;
}

const struct vendor yubihsm_vendor = {
    "yubihsm",
    {"094a3ac493c2bdcd65a54bdf40190f52bb03f7156397a3fc69d8aa9a392fb724",  /* Yubico YubiHSM Root CA */
     "62760c6a6ef91679f454c8902b80fd009825b3f25da90f1fbace2ec6586cd5a8"}, /* Yubico Attestation Root 1 */
    is_statement,
    verify};
