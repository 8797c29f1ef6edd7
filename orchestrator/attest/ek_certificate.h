/* ek_certificate: does a maker of TPMs whom the operator trusts vouch for this endorsement key? */
#ifndef ENFILADE_ORCHESTRATOR_ATTEST_EK_CERTIFICATE_H
#define ENFILADE_ORCHESTRATOR_ATTEST_EK_CERTIFICATE_H

#include "orchestrator/attest/cert_bundle.h"

#define EK_CERTIFICATE_NAME_MAX 256

/* trusted: its self-signed certificates are the roots, the others may complete a chain; its
 * revocation lists are believed as they are. ek, certificates: as enrol_request gave them, not
 * trusted. ret_root: the name of the root. ERR_EVIDENCE, ERR_REVOKED, ERR_FORMAT, ERR_NOMEM. */
MUST_CHECK int ek_certificate_verify(const struct cert_bundle *trusted, struct bytes ek, struct bytes certificates,
                                     uint64_t now_ms, char ret_root[EK_CERTIFICATE_NAME_MAX], struct err *err);

#endif
