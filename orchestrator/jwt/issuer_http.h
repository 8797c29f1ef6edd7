/* issuer_http: sends one request to an issuer of tokens. */
#ifndef ENFILADE_ORCHESTRATOR_JWT_ISSUER_HTTP_H
#define ENFILADE_ORCHESTRATOR_JWT_ISSUER_HTTP_H

#include "common/evidence/verification.h"

struct issuer_request {
    const char *url;
    const char *socket;  /* NULL, or the unix socket to connect to */
    const char *ca_file; /* NULL: trust the system's CAs */
    const char *bearer;  /* NULL, or the caller's credential, which is sent over HTTPS only */
    const char *post;    /* JSON; NULL for a GET */
    bool is_direct;      /* ignore the proxy that the environment names */
    const char *advice;  /* NULL, or what to do if the issuer answers 401 or 403 */
};

/* Returns the body of a 2xx response, which q owns. It follows no redirect. Errors, in q->err: ERR_UNAVAILABLE,
 * ERR_CONFIG, ERR_NOMEM. */
MUST_CHECK int issuer_http_request(struct verification *q, const struct issuer_request *r, struct bytes *ret_body);

#endif
