/* vendor: does a maker of TPMs whom the operator trusts vouch for this endorsement key? */
#ifndef ENFILADE_ATTEST_VENDOR_H
#define ENFILADE_ATTEST_VENDOR_H

#include "orchestrator/attest/bundle.h"

#define VENDOR_NAME_MAX 256

/* trusted: its self-signed certificates are the roots, the others may complete a chain; its
 * revocation lists are believed as they are. ek, certificates: as enrol_request gave them, not
 * trusted. ret_root: the name of the root. ERR_EVIDENCE, ERR_REVOKED, ERR_FORMAT, ERR_NOMEM. */
MUST_CHECK int vendor_judge(const struct bundle *trusted, struct bytes ek, struct bytes certificates, uint64_t now_ms,
                            char ret_root[VENDOR_NAME_MAX], struct err *err);

#endif
