/* nvidia_signer: checks that the manifests behind a policy's reference values have not been withdrawn.
 *
 * NVIDIA withdraws a driver or a VBIOS by revoking the certificate that signed its manifest. Nodes do not read
 * manifests, so the policy names those certificates. */
#include "common/base/prefix.h"
#include "common/evidence/nvidia/nvidia.h"
#include <stdio.h>
#include <string.h>

#define TAG "X509Certificate>"
#define CERTIFICATE_MIN 128 /* characters; less is the white space after a closing tag */

/* A revoked signer fails only the factors that list it, so another factor of the stage can admit a newer driver. */
int nvidia_signers_verify(struct verification *q)
{
    if (q->anchors->name_count == 0)
        return 0;

    json_t *valid = field_set(q, q->claims.fields, "manifest_signers", json_object());
    json_t *faults = field_set(q, q->claims.fields, "revoked_signers", json_object());
    for (size_t i = 0; i < q->anchors->name_count; i++) {
        const char *id = q->anchors->names[i];
        name_text name;
        (void)snprintf(name, sizeof(name), NVIDIA_SIGNER_ITEM "%.*s", NVIDIA_ID_LEN, id);
        struct piece item = verification_collateral(q, name);
        verification_caveat(q, item.count == 0, &caveat_no_revocation);

        char fault[NVIDIA_FAULT_MAX] = "";
        if (item.count > 0) {
            struct x509_chain chain;
            TRY(nvidia_chain(q, NVIDIA_SIGNER, piece_part(&item, "signer.pem"), &chain));
            TRY(nvidia_ocsp_verify(q, NVIDIA_SIGNER, &chain, fault));
        }

        if (fault[0] == '\0')
            field_set(q, valid, id, json_true());
        else
            field_printf(q, faults, id, "withdrawn by NVIDIA: %s", fault);
    }
    return 0;
}

struct bytes nvidia_signer_pem(struct verification *q, struct bytes xml)
{
    struct buf pem;
    buf_init(&pem, 2 * xml.len + 1);
    while (xml.len > 0) {
        const uint8_t *at = bytes_find(xml, TAG);
        if (at == NULL)
            break;

        size_t start = (size_t)(at - xml.p) + strlen(TAG);
        xml = field_at(xml, start, xml.len - start);
        const uint8_t *end = xml.len > 0 ? memchr(xml.p, '<', xml.len) : NULL;
        if (end == NULL || end - xml.p < CERTIFICATE_MIN)
            continue;

        size_t len = (size_t)(end - xml.p);
        buf_str(&pem, "-----BEGIN CERTIFICATE-----");
        buf_put(&pem, field_at(xml, 0, len));
        buf_str(&pem, "-----END CERTIFICATE-----");
        xml = field_at(xml, len, xml.len - len); /* No text is copied twice, which bounds the result. */
    }
    return verification_take_buf(q, &pem);
}
