/* vendor_http: one question to a vendor's service, through libcurl. Redirects are not followed. */
#ifndef ENFILADE_ORCHESTRATOR_EVIDENCE_VENDOR_HTTP_H
#define ENFILADE_ORCHESTRATOR_EVIDENCE_VENDOR_HTTP_H

#include "common/evidence/format.h"

/* base_url: http or https, without a path's last slash. A service that asks for patience is asked
 * again, four times at most. q owns the results. ERR_UNAVAILABLE. */
MUST_CHECK int vendor_http_request(struct verification *q, const char *base_url, const struct fetch_request *r,
                                   struct bytes *ret_body, struct bytes *ret_header);

#endif
