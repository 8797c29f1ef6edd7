/* http_client: sends one HTTP or HTTPS POST request and waits for the response.
 *
 * The call blocks, so run it on a worker thread. It uses no proxy and follows no redirects. */
#ifndef ENFILADE_HTTP_CLIENT_H
#define ENFILADE_HTTP_CLIENT_H

#include "common/http/http_url.h"
#include <stdatomic.h>

#define HTTP_CLIENT_TIMEOUT_MS 10000u                /* for the whole call, but it cannot interrupt a DNS lookup */
#define HTTP_CLIENT_RESPONSE_MAX ((size_t)64 * 1024) /* bytes, with the headers */

struct http_post {
    const struct http_url *url;
    const char *ca_file; /* the certificates to trust for HTTPS; NULL: those of the system */
    const char *path;    /* is appended to the URL's path */
    struct bytes body;
    const atomic_bool *cancel; /* another thread may set it to end the call */
};

/* Returns 0 for a response with any status, and appends its body to ret_body.
 *
 * Errors: ERR_UNAVAILABLE, ERR_TLS, ERR_DEADLINE, ERR_CLOSED (cancelled), ERR_NOMEM. */
MUST_CHECK int http_client_post(const struct http_post *post, unsigned *ret_status, struct buf *ret_body,
                                struct err *err);

#endif
