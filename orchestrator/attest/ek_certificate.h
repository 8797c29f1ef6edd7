/* ek_certificate: verifies that a trusted TPM vendor has certified an endorsement key (EK). */
#ifndef ENFILADE_ORCHESTRATOR_ATTEST_EK_CERTIFICATE_H
#define ENFILADE_ORCHESTRATOR_ATTEST_EK_CERTIFICATE_H

#include "orchestrator/attest/cert_bundle.h"

#define EK_CERTIFICATE_NAME_MAX 256

/* The chain must end at a CA in `trusted`: at a root, or at an issuing CA whose root is missing. Its revocation lists
 * are used without verification. `ek` and `certificates` come from enrol_request and are untrusted. ret_root
 * receives the name of that CA. Errors: ERR_EVIDENCE, ERR_REVOKED, ERR_FORMAT, ERR_NOMEM. */
MUST_CHECK int ek_certificate_verify(const struct cert_bundle *trusted, struct bytes ek, struct bytes certificates,
                                     uint64_t now_ms, char ret_root[EK_CERTIFICATE_NAME_MAX], struct err *err);
/* Appends the common name of the first certificate's issuer, without verifying anything. `certificates` comes from
 * enrol_request. Returns false if it is empty. */
bool ek_certificate_issuer(struct bytes certificates, struct buf *out);

#endif
