/* http: answers GET, HEAD and, for who wants it, POST on the loop, one request a connection.
 *
 * When all places are taken, a newcomer gets the oldest one's: silent peers keep nobody out. */
#ifndef ENFILADE_NODE_METRICS_HTTP_H
#define ENFILADE_NODE_METRICS_HTTP_H

#include "common/base/bytes.h"

#define HTTP_CLIENTS_MAX 64u
#define HTTP_REQUEST_MAX 8192u             /* bytes, with headers and body */
#define HTTP_POST_MAX ((size_t)128 * 1024) /* the same where POST is served */
#define HTTP_BODY_MAX ((size_t)128 * 1024) /* of an answer */

enum http_code {
    HTTP_OK = 200,
    HTTP_BAD_REQUEST = 400,
    HTTP_FORBIDDEN = 403,
    HTTP_NOT_FOUND = 404,
    HTTP_CONFLICT = 409,
    HTTP_UNPROCESSABLE = 422,
    HTTP_FAILED = 500,
    HTTP_UNAVAILABLE = 503
};

typedef struct uv_loop_s uv_loop_t;

struct http_site {
    /* path: without its query. Appends text of `type` to body. */
    enum http_code (*page)(void *arg, struct bytes path, struct buf *body);
    /* NULL: POST is refused. The views end with the call; http_answer comes during it or later. */
    void (*post)(void *arg, uint64_t request, struct bytes path, struct bytes body);
    const char *type;
    void *arg;
};

struct http;
/* where: a numeric address, or the absolute path of a unix socket, which gets mode 0666. site is
 * copied. ERR_CONFIG, ERR_NOMEM. */
MUST_CHECK int http_start(uv_loop_t *loop, const char *where, const struct http_site *site, struct http **ret,
                          struct err *err);
/* Once for each POST, before http_stop; its sender may be gone. type NULL: the site's. */
void http_answer(struct http *h, uint64_t request, enum http_code code, const char *type, struct bytes body);
/* No page is asked for after this. The loop frees h. */
void http_stop(struct http *h);

#endif
