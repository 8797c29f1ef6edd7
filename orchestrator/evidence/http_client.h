/* http_client: sends one request through libcurl, with limits on size and time. It follows no redirect. */
#ifndef ENFILADE_ORCHESTRATOR_EVIDENCE_HTTP_CLIENT_H
#define ENFILADE_ORCHESTRATOR_EVIDENCE_HTTP_CLIENT_H

#include "common/evidence/verification.h"

struct http_client_request {
    const char *url, *user_agent;
    const char *protocols; /* those that the URL may have, such as "http,https" */
    long timeout_ms;
    size_t body_max;          /* of the answer */
    const char *socket;       /* NULL, or the unix socket to connect to */
    const char *ca_file;      /* NULL: trust the system's CAs */
    const char *bearer;       /* NULL, or the caller's credential */
    const char *content_type; /* may be NULL */
    struct bytes post;        /* empty for a GET */
    const char *header;       /* NULL, or the name of a header to return */
    bool is_direct;           /* ignore the proxy that the environment names */
};

struct http_client_answer {
    long status;
    int64_t retry_after_s; /* 0 if the server named no time */
    struct bytes body;
    const char *header; /* percent-decoded; NULL if the answer lacks it */
};

/* Succeeds for every status. The body may be incomplete if the status is 400 or above. q owns the answer. Errors, in
 * q->err: ERR_TOO_LONG, or ERR_CLOSED if no answer came. */
MUST_CHECK int http_client_send(struct verification *q, const struct http_client_request *r,
                                struct http_client_answer *ret);

#endif
