/* http: libuv's streams, read by http-parser. */
#include "node/metrics/http.h"
#include "common/net/address.h"
#include "node/base/socket_path.h"
#include <http_parser.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#define HEAD_MAX 256u
#define TAKEN "another program listens there; stop it or choose another address"

union endpoint {
    uv_handle_t handle;
    uv_stream_t stream;
    uv_tcp_t tcp;
    uv_pipe_t pipe;
};

struct client {
    struct http *http;
    uint64_t number; /* in the order of arrival; 0: this place is free */
    union endpoint end;
    http_parser parser;
    size_t read_len;
    struct buf url, body, answer;
    uv_write_t write;
};

struct http {
    union endpoint listener;
    bool is_unix;
    bool has_newcomer; /* not accepted yet; libuv announces no other until it is */
    unsigned handle_count;
    uint64_t arrivals;
    struct http_site site;
    size_t request_max;
    char input[HTTP_REQUEST_MAX]; /* of all clients: each piece is parsed at once */
    struct client clients[HTTP_CLIENTS_MAX];
};

static void seat_newcomer(struct http *h, struct client *c);

/* ---- handles */

static void add_handle(struct http *h, uv_loop_t *loop, union endpoint *end, void *data)
{
    (void)(h->is_unix ? uv_pipe_init(loop, &end->pipe, 0) : uv_tcp_init(loop, &end->tcp));
    end->handle.data = data;
    h->handle_count++;
}

static void forget_handle(struct http *h)
{
    if (--h->handle_count == 0)
        free(h);
}

static void on_client_closed(uv_handle_t *handle)
{
    struct client *c = handle->data;
    buf_done(&c->url);
    buf_done(&c->body);
    buf_done(&c->answer);
    c->number = 0;
    if (c->http->has_newcomer)
        seat_newcomer(c->http, c);
    forget_handle(c->http);
}

static void hang_up(struct client *c)
{
    if (c->number != 0 && !uv_is_closing(&c->end.handle))
        uv_close(&c->end.handle, on_client_closed);
}

/* ---- the answer */

static void on_written(uv_write_t *write, int status)
{
    (void)status;
    hang_up(write->handle->data);
}

static void answer(struct client *c, enum http_status status, const char *type, struct bytes body)
{
    const struct http_site *site = &c->http->site;
    (void)uv_read_stop(&c->end.stream);
    buf_printf(&c->answer,
               "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\nAllow: GET, HEAD%s\r\n"
               "Connection: close\r\n\r\n",
               (int)status, http_status_str(status), type != NULL ? type : site->type, body.len,
               site->post != NULL ? ", POST" : "");
    if (c->parser.method != HTTP_HEAD)
        buf_put(&c->answer, body);
    uv_buf_t out = uv_buf_init((char *)c->answer.p, (unsigned)c->answer.len);
    if (!buf_ok(&c->answer) || uv_write(&c->write, &c->end.stream, &out, 1, on_written) != 0)
        hang_up(c);
}

void http_answer(struct http *h, uint64_t request, enum http_code code, const char *type, struct bytes body)
{
    for (struct client *c = h->clients; c < h->clients + HTTP_CLIENTS_MAX; c++)
        if (c->number == request && !uv_is_closing(&c->end.handle))
            answer(c, (enum http_status)code, type, body);
}

static void answer_page(struct client *c, struct bytes path)
{
    struct buf body;
    buf_init(&body, HTTP_BODY_MAX);
    enum http_code code = c->http->site.page(c->http->site.arg, path, &body);
    if (buf_ok(&body))
        answer(c, (enum http_status)code, NULL, buf_view(&body));
    else
        hang_up(c);
    buf_done(&body);
}

static void serve(struct client *c)
{
    const struct http_site *site = &c->http->site;
    const char *url = buf_cstr(&c->url);
    (void)uv_read_stop(&c->end.stream);
    if (url == NULL || !buf_ok(&c->body))
        hang_up(c);
    else if (c->parser.method == HTTP_GET || c->parser.method == HTTP_HEAD)
        answer_page(c, BYTES(url, strcspn(url, "?")));
    else if (c->parser.method == HTTP_POST && site->post != NULL)
        site->post(site->arg, c->number, BYTES(url, strcspn(url, "?")), buf_view(&c->body));
    else
        answer(c, HTTP_STATUS_METHOD_NOT_ALLOWED, NULL, bytes_str("use GET\n"));
}

/* ---- the request */

static int on_url(http_parser *parser, const char *piece, size_t len)
{
    struct client *c = parser->data;
    buf_put(&c->url, BYTES((const uint8_t *)piece, len));
    return 0;
}

static int on_body(http_parser *parser, const char *piece, size_t len)
{
    struct client *c = parser->data;
    buf_put(&c->body, BYTES((const uint8_t *)piece, len));
    return 0;
}

static int on_complete(http_parser *parser)
{
    http_parser_pause(parser, 1);
    return 0;
}

static void on_alloc(uv_handle_t *handle, size_t wanted, uv_buf_t *ret)
{
    struct client *c = handle->data;
    size_t left = c->http->request_max - c->read_len;
    (void)wanted;
    *ret = uv_buf_init(c->http->input, (unsigned)(left < HTTP_REQUEST_MAX ? left : HTTP_REQUEST_MAX));
}

static void on_read(uv_stream_t *stream, ssize_t len, const uv_buf_t *input)
{
    static const http_parser_settings settings = {
        .on_url = on_url, .on_body = on_body, .on_message_complete = on_complete};
    struct client *c = stream->data;
    if (len < 0)
        hang_up(c);
    if (len <= 0)
        return;
    c->read_len += (size_t)len;
    (void)http_parser_execute(&c->parser, &settings, input->base, (size_t)len);
    if (c->parser.http_errno == HPE_OK && c->read_len < c->http->request_max)
        return;
    if (c->parser.http_errno != HPE_PAUSED)
        answer(c, HTTP_STATUS_BAD_REQUEST, NULL, bytes_str("no HTTP request, or too long\n"));
    else
        serve(c);
}

/* ---- listening */

static void seat_newcomer(struct http *h, struct client *c)
{
    h->has_newcomer = false;
    *c = (struct client){.http = h, .number = ++h->arrivals, .parser.data = c};
    buf_init(&c->url, HTTP_REQUEST_MAX);
    buf_init(&c->body, h->request_max);
    buf_init(&c->answer, HEAD_MAX + HTTP_BODY_MAX);
    http_parser_init(&c->parser, HTTP_REQUEST);
    add_handle(h, h->listener.handle.loop, &c->end, c);
    if (uv_accept(&h->listener.stream, &c->end.stream) != 0 || uv_read_start(&c->end.stream, on_alloc, on_read) != 0)
        hang_up(c);
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct http *h = listener->data;
    struct client *oldest = h->clients;
    if (status != 0)
        return;
    for (size_t i = 1; i < HTTP_CLIENTS_MAX; i++)
        if (h->clients[i].number < oldest->number)
            oldest = &h->clients[i];
    h->has_newcomer = true;
    if (oldest->number == 0)
        seat_newcomer(h, oldest);
    else
        hang_up(oldest);
}

/* An error of libuv. */
static int bind_to(struct http *h, const char *where)
{
    struct sockaddr_storage to;
    if (h->is_unix) {
        TRY(uv_pipe_bind(&h->listener.pipe, where));
        return uv_pipe_chmod(&h->listener.pipe, UV_READABLE | UV_WRITABLE);
    }
    if (address_parse(where, &to) != 0)
        return UV_EINVAL;
    return uv_tcp_bind(&h->listener.tcp, (struct sockaddr *)&to, 0);
}

static int listen_on(struct http *h, const char *where, struct err *err)
{
    if (h->is_unix)
        TRY(socket_path_clear(where, TAKEN, err));
    int rc = bind_to(h, where);
    if (rc == 0)
        rc = uv_listen(&h->listener.stream, 512, on_connection);
    if (rc == 0)
        return 0;
    if (rc == UV_EACCES && h->is_unix) /* libuv says so for ENOENT too */
        return err_set(err, ERR_CONFIG, "%s: choose a folder that the node may write to", where);
    return err_set(err, ERR_CONFIG, "%s: %s", where, rc == UV_EADDRINUSE ? TAKEN : uv_strerror(rc));
}

int http_start(uv_loop_t *loop, const char *where, const struct http_site *site, struct http **ret, struct err *err)
{
    struct http *h = calloc(1, sizeof(*h));
    if (h == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    h->is_unix = where[0] == '/';
    h->site = *site;
    h->request_max = site->post != NULL ? HTTP_POST_MAX : HTTP_REQUEST_MAX;
    add_handle(h, loop, &h->listener, h);
    int rc = listen_on(h, where, err);
    if (rc == 0)
        *ret = h;
    else
        http_stop(h);
    return rc;
}

static void on_listener_closed(uv_handle_t *handle)
{
    forget_handle(handle->data);
}

void http_stop(struct http *h)
{
    h->has_newcomer = false;
    for (size_t i = 0; i < HTTP_CLIENTS_MAX; i++)
        hang_up(&h->clients[i]);
    uv_close(&h->listener.handle, on_listener_closed); /* which removes a unix socket */
}
