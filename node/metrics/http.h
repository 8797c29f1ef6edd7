/* http: answers GET and HEAD on the loop, one request a connection.
 *
 * When all places are taken, a newcomer gets the oldest one's: silent peers keep nobody out. */
#ifndef ENFILADE_NODE_METRICS_HTTP_H
#define ENFILADE_NODE_METRICS_HTTP_H

#include "common/base/bytes.h"

#define HTTP_CLIENTS_MAX 64u
#define HTTP_REQUEST_MAX 8192u /* bytes, with headers and body */
#define HTTP_BODY_MAX ((size_t)128 * 1024)

enum http_code { HTTP_OK = 200, HTTP_NOT_FOUND = 404, HTTP_UNAVAILABLE = 503 };

typedef struct uv_loop_s uv_loop_t;
/* path: without its query. Appends plain text to body. */
typedef enum http_code (*http_page)(void *arg, struct bytes path, struct buf *body);

struct http;
/* where: a numeric address, or the absolute path of a unix socket, which gets mode 0666.
 * ERR_CONFIG, ERR_NOMEM. */
MUST_CHECK int http_start(uv_loop_t *loop, const char *where, http_page page, void *arg,
                          struct http **ret, struct err *err);
/* No page is asked for after this. The loop frees h. */
void http_stop(struct http *h);

#endif
