/* http_proxy: decides which HTTP proxy a workload or a command uses, and for which addresses.
 *
 * A proxy from client.yaml is required: every connection goes through it. A proxy from the environment may have been
 * set for other programs, so it is only a second way to a node that cannot be reached directly (dial.h). Nodes never
 * use one. One thread. */
#ifndef ENFILADE_COMMON_DIAL_HTTP_PROXY_H
#define ENFILADE_COMMON_DIAL_HTTP_PROXY_H

#include "common/net/address.h"

#define HTTP_PROXY_URL_MAX 1024 /* characters */

struct http_proxy {
    char address[ADDRESS_HOST_MAX + 9];       /* "host:port"; the only part of the URL that messages may show */
    char credentials[HTTP_PROXY_URL_MAX + 1]; /* "user:password", decoded; "": none */
    uint32_t vsock_cid, vsock_port;           /* the port is 0 unless the proxy is reached through vsock */
    bool is_required;
    char *exceptions;           /* the value of no_proxy, or NULL */
    struct err unusable;        /* why the environment's URL cannot be used; code 0 if it can */
    _Atomic bool has_worked;    /* a node has been reached through it */
    _Atomic bool works_without; /* a node for which it is meant has been reached directly */
};

/* `setting` is the value of `proxy` in client.yaml: a URL or "none". If it is NULL, https_proxy or HTTPS_PROXY and
 * no_proxy or NO_PROXY are read. *ret is NULL if there is no proxy. Errors: ERR_NOMEM, and for a setting ERR_CONFIG. */
MUST_CHECK int http_proxy_new(const char *setting, struct http_proxy **ret, struct err *err);
void http_proxy_free(struct http_proxy *p); /* accepts NULL */

/* Parses [http://][USER[:PASSWORD]@]HOST[:PORT][/] or vsock://[USER[:PASSWORD]@]CID:PORT[/] into p's address and
 * credentials. ERR_CONFIG; the text never quotes the URL. */
MUST_CHECK int http_proxy_parse(const char *url, struct http_proxy *p, struct err *err);
/* May this "host:port" be reached through p? The environment's proxy is never used for loopback addresses, or for
 * those that no_proxy lists. p may be NULL. */
bool http_proxy_covers(const struct http_proxy *p, const char *address);

#endif
