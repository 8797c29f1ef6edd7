/* http_server: a small HTTP/1.1 server on a libuv loop, without TLS.
 *
 * It serves GET, HEAD and optionally other methods, and closes each connection after one request. All functions and
 * callbacks run on the loop's thread. When all HTTP_CLIENTS_MAX slots are in use, further connections wait in the
 * kernel's queue. They replace those that have taken HTTP_PATIENCE_MS, so idle peers cannot lock others out. Postponed
 * requests are replaced last, and get 503. Requests beyond HTTP_REQUEST_MAX are read one after the other. */
#ifndef ENFILADE_HTTP_SERVER_H
#define ENFILADE_HTTP_SERVER_H

#include "common/http/http_reader.h"

#define HTTP_CLIENTS_MAX 64u
#define HTTP_PATIENCE_MS 3000u
#define HTTP_REQUEST_MAX 8192u             /* bytes of a request, with its headers and body */
#define HTTP_POST_MAX ((size_t)128 * 1024) /* the same limit on a server that accepts POST */
#define HTTP_BODY_MAX ((size_t)128 * 1024) /* bytes of a body that `get` appends */
#define HTTP_NO_UID UINT32_MAX

enum http_code {
    HTTP_OK = 200,
    HTTP_BAD_REQUEST = 400,
    HTTP_FORBIDDEN = 403,
    HTTP_NOT_FOUND = 404,
    HTTP_NOT_ALLOWED = 405,
    HTTP_CONFLICT = 409,
    HTTP_UNPROCESSABLE = 422,
    HTTP_FAILED = 500,
    HTTP_UNAVAILABLE = 503
};

typedef struct uv_loop_s uv_loop_t;

struct http_handlers {
    /* Handles GET and HEAD by appending the response to `body`. `path` has no query. */
    enum http_code (*get)(void *arg, struct bytes path, struct buf *body);
    /* Handles POST by calling http_server_respond with `request_id`, during this call or later. `path` and `body` are
     * valid only during the call. If this is NULL, POST gets 405. */
    void (*post)(void *arg, uint64_t request_id, struct bytes path, struct bytes body);
    /* If set, this handles requests of every method instead of `get` and `post`. It either calls http_server_respond,
     * or postpones the request, and then gets it again at each http_server_retry. `uid` is the user at the other end of
     * a unix socket, or HTTP_NO_UID. */
    void (*any)(void *arg, uint64_t request_id, const struct http_message *request, uint32_t uid);
    size_t request_max; /* if set, it replaces HTTP_REQUEST_MAX or HTTP_POST_MAX */
    const char *content_type;
    /* If set, these surround the text with which the server itself refuses a request. It needs no escaping in JSON. */
    const char *before_refusal, *after_refusal;
    void *arg;
};

struct http_server;

/* Listens on `address`: a numeric host and port, or the absolute path of a unix socket, which gets mode 0666.
 * `handlers` is copied. ERR_CONFIG, ERR_NOMEM. */
MUST_CHECK int http_server_start(uv_loop_t *loop, const char *address, const struct http_handlers *handlers,
                                 struct http_server **ret, struct err *err);

/* Sends the response for `post` or `any`. Call it once for each request, and not after http_server_stop. It does
 * nothing if the connection has been closed. A NULL content_type means that of the handlers. */
void http_server_respond(struct http_server *s, uint64_t request_id, enum http_code code, const char *content_type,
                         struct bytes body);

/* Call it during `any`. Returns a buffer in which the handler can keep unfinished work for a postponed request. It is
 * empty at first, and the server frees it with the connection. */
struct wiped_buf *http_server_saved(struct http_server *s, uint64_t request_id);

/* Passes every postponed request to `any` again. */
void http_server_retry(struct http_server *s);

/* Closes all connections. No handler is called after this, and the loop frees s. */
void http_server_stop(struct http_server *s);

#endif
