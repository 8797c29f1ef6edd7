/* securosys: the XML description of a key, which a Securosys Primus signs with an attestation key. */
#include "common/base/prefix.h"
#include "common/key_attestation/securosys_xml.h"
#include "common/key_attestation/vendor.h"
#include <string.h>

#define DEVICE_PREFIX "PRIMUS HSM KEY (SN: " /* the serial number and ")" follow */

static bool is_statement(const struct bundle_item *item)
{
    return item->kind == BUNDLE_XML;
}

static struct bundle_item *find_signer(struct bundle *b, struct bytes xml)
{
    for (struct bundle_item *signer = b->at; signer < b->at + b->count; signer++) {
        if (signer->certificate == NULL || !x509_may_sign(signer->certificate))
            continue;
        for (struct bundle_item *signature = b->at; signature < b->at + b->count; signature++)
            if (signature->kind == BUNDLE_SIGNATURE &&
                issuers_has_signed(signer->certificate, EVP_sha256(), xml, signature->data)) {
                signature->is_used = true;
                return signer;
            }
    }
    return NULL;
}

static bool read_serial(const X509 *device, uint64_t *ret)
{
    struct bytes name = x509_name(device);
    char digits[24] = "";
    if (!bytes_take_prefix(&name, DEVICE_PREFIX) || name.len > sizeof(digits) || !bytes_end_with(name, bytes_str(")")))
        return false;

    memcpy(digits, name.p, name.len - 1);
    return text_u64(digits + strspn(digits, "0"), "serial", 1, UINT64_MAX, ret, NULL) == 0;
}

static int check_key(const struct securosys_key *key, struct err *err)
{
    if (!key->is_generated)
        return err_set(err, ERR_INTEGRITY, "the key was imported or derived, not generated in the HSM");
    for (unsigned field = SECUROSYS_SENSITIVE; field < SECUROSYS_FIELDS; field++)
        if (!str_equal(key->values[field], field == SECUROSYS_EXTRACTABLE ? "false" : "true"))
            return err_set(err, ERR_INTEGRITY,
                           "the key can be exported, or once could: it must be always_sensitive and never_extractable");
    return 0;
}

static int verify(struct bundle *b, struct bundle_item *statement, struct vendor_claims *claims, struct err *err)
{
    struct bundle_item *signer = find_signer(b, statement->data);
    if (signer == NULL)
        return err_set(err, ERR_SIGNATURE,
                       "no signature matches its XML: give the unchanged XML, its signature and the certificate of the "
                       "attestation key");

    TRY(issuers_find(b, signer, &claims->issuers, err));
    if (!read_serial(claims->issuers.at[1], &claims->serial))
        return err_set(err, ERR_INTEGRITY, "its attestation key was not certified by a Primus HSM");

    struct securosys_key key;
    TRY(securosys_xml_read(statement->data, &key, err));
    TRY(check_key(&key, err));

    uint8_t spki[SECUROSYS_VALUE_MAX];
    size_t len = 0;
    if (base64_decode(bytes_str(key.values[SECUROSYS_PUBLIC_KEY]), spki, sizeof(spki), &len) == 0)
        claims->key = d2i_PUBKEY(NULL, &(const uint8_t *){spki}, (long)len);
    statement->is_used = true;
    return 0;
}

const struct vendor securosys_vendor = {
    "securosys",
    {"d2c93d8f69bc8d624e37f25b9e6e7bec41761aab864c94f379361b9b78a9db97"}, /* PRIMUS_HSM_ROOTKEY */
    is_statement,
    verify};
