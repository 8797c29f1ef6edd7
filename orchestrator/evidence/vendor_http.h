/* vendor_http: sends one request to a vendor's service; redirects are not followed. */
#ifndef ENFILADE_ORCHESTRATOR_EVIDENCE_VENDOR_HTTP_H
#define ENFILADE_ORCHESTRATOR_EVIDENCE_VENDOR_HTTP_H

#include "common/evidence/format.h"

/* base_url is an http or https URL without a trailing slash. After status 429 the request is retried up to four
 * times. q owns the results. Errors: ERR_CLOSED if the service is down or overloaded, ERR_UNAVAILABLE for any other
 * unusable answer. */
MUST_CHECK int vendor_http_request(struct verification *q, const char *base_url, const struct fetch_request *r,
                                   struct bytes *ret_body, struct bytes *ret_header);

#endif
