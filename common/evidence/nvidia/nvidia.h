/* nvidia: checks NVIDIA's certificates for revocation, which NVIDIA publishes through OCSP.
 *
 * Each checked certificate has a collateral item with the response as ocsp.der, and the chain from that certificate to
 * the root. For a device's certificates the item is "nvidia-KEY" and the chain is chain.pem. For those that sign
 * manifests, the item is "nvidia-rim-FINGERPRINT" and the chain is signer.pem. */
#ifndef ENFILADE_EVIDENCE_NVIDIA_H
#define ENFILADE_EVIDENCE_NVIDIA_H

#include "common/evidence/format.h"
#include "common/evidence/kit/field.h"
#include "common/evidence/kit/x509.h"

#define NVIDIA_ID_LEN 32 /* hex digits of a key's or a certificate's hash */
#define NVIDIA_FAULT_MAX 128
#define NVIDIA_SIGNER_ITEM "nvidia-rim-"

enum nvidia_kind { NVIDIA_DEVICE, NVIDIA_SIGNER };

/* nvidia_ocsp.c */
MUST_CHECK int nvidia_chain(struct verification *q, enum nvidia_kind kind, struct bytes pem, struct x509_chain *ret);
void nvidia_id(struct verification *q, enum nvidia_kind kind, const X509 *x, char ret[NVIDIA_ID_LEN + 1]);
/* Adds caveats for missing and stale responses. *ret_fault is "" unless a certificate is revoked or unknown. */
MUST_CHECK int nvidia_ocsp_verify(struct verification *q, enum nvidia_kind kind, const struct x509_chain *chain,
                                  char ret_fault[NVIDIA_FAULT_MAX]);
MUST_CHECK int nvidia_ocsp_endorse(struct verification *q, struct collateral_label *label);
MUST_CHECK int nvidia_ocsp_fetch(struct verification *q, enum nvidia_kind kind, struct bytes pem,
                                 const struct fetcher *f);

/* nvidia_signer.c: writes the claims about the signers that the policy lists under manifest_signers. */
MUST_CHECK int nvidia_signers_verify(struct verification *q);
/* Returns the certificates in a manifest as PEM. It neither parses the XML nor verifies its signature. */
struct bytes nvidia_signer_pem(struct verification *q, struct bytes xml);

#endif
