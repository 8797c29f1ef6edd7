/* nvidia: checks NVIDIA's device certificates for revocation, which NVIDIA publishes only through OCSP.
 *
 * Each certificate that names a responder has a collateral item "nvidia-FINGERPRINT". It holds the response as
 * ocsp.der, and the chain from that certificate to the root as chain.pem. */
#ifndef ENFILADE_EVIDENCE_NVIDIA_H
#define ENFILADE_EVIDENCE_NVIDIA_H

#include "common/evidence/format.h"
#include "common/evidence/kit/field.h"
#include "common/evidence/kit/x509.h"

MUST_CHECK int nvidia_chain(struct verification *q, struct x509_chain *ret); /* verifies the part chain.pem */
MUST_CHECK int nvidia_ocsp_verify(struct verification *q, const struct x509_chain *chain);
MUST_CHECK int nvidia_ocsp_endorse(struct verification *q, struct collateral_label *label);
MUST_CHECK int nvidia_ocsp_fetch(struct verification *q, const struct fetcher *f);

#endif
