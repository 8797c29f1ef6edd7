/* signing_fuzz: the PKCS#11 module's inputs (data to sign, certificate files) and the parser of public keys.
 *
 * Whatever the module accepts must be something that the library can sign, and a public key has only one encoding. */
#include "orchestrator/pkcs11/certificates.h"
#include "orchestrator/pkcs11/signing.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_public_key(struct bytes input)
{
    enum key_type type;
    struct bytes public;
    uint8_t spki[KEY_TYPE_SPKI_MAX];
    if (key_type_from_spki(input, &type, &public) == 0 &&
        !bytes_equal(input, BYTES(spki, key_type_to_spki(type, public.p, spki))))
        abort();
}

static void try_certificates(struct bytes input)
{
    static const uint8_t public[KEY_TYPE_PUBLIC_MAX];
    uint8_t spki[KEY_TYPE_SPKI_MAX];
    struct certificates found = {.count = 0};
    int rc = certificates_parse(input, BYTES(spki, key_type_to_spki(KEY_TYPE_ED25519, public, spki)), &found, NULL);
    if ((rc == 0) != (found.count > 0) || found.count > CERTIFICATES_MAX)
        abort();
    certificates_done(&found);
}

static void try_signing(enum key_type type, CK_MECHANISM_TYPE mechanism, struct bytes input)
{
    CK_RSA_PKCS_PSS_PARAMS pss = {CKM_SHA256, CKG_MGF1_SHA256, 32};
    const CK_MECHANISM m = {mechanism, &pss, key_type_is_rsa(type) ? sizeof(pss) : 0};
    const size_t half = input.len / 2;
    struct signing *s = NULL;
    struct bytes result;
    if (signing_new(&m, type, &s, NULL) == CKR_OK && signing_update(s, BYTES(input.p, half), NULL) == CKR_OK &&
        signing_update(s, BYTES(input.p + half, input.len - half), NULL) == CKR_OK &&
        signing_finish(s, &result, NULL) == CKR_OK && !sign_scheme_takes(sign_scheme_default(type), result.len))
        abort();
    signing_free(s);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    CK_MECHANISM_TYPE mechanisms[SIGNING_MECHANISMS_MAX];
    if (size == 0)
        return 0;
    try_public_key(BYTES(data, size));
    try_certificates(BYTES(data, size));
    for (enum key_type type = 0; type <= KEY_TYPE_RSA2048; type++)
        for (size_t i = 0, count = signing_mechanisms(type, mechanisms); i < count; i++)
            try_signing(type, mechanisms[i], BYTES(data, size));
    return 0;
}
