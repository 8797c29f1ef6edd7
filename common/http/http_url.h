/* http_url: parses the base URL of an HTTP service, as it is written in a configuration file. */
#ifndef ENFILADE_HTTP_URL_H
#define ENFILADE_HTTP_URL_H

#include "common/base/bytes.h"

#define HTTP_URL_MAX 255

struct http_url {
    bool is_tls;
    char host[HTTP_URL_MAX + 1];      /* an IPv6 address is stored without its brackets */
    char port[8];                     /* in decimal; 80 or 443 if the URL has none */
    char authority[HTTP_URL_MAX + 1]; /* host and port as they were written, for the Host header */
    char prefix[HTTP_URL_MAX + 1];    /* the path without trailing slashes */
};

/* Accepts http://HOST[:PORT][/PATH] and https://HOST[:PORT][/PATH]. The result contains no spaces or control
 * characters, so it can be copied into a request. ERR_FORMAT, also for a user name, a query or a fragment. */
MUST_CHECK int http_url_parse(const char *text, struct http_url *ret);

#endif
