/* http_server: accepts connections, passes their bytes to http_reader, and writes the responses. */
#include "common/http/http_server.h"
#include "common/base/minmax.h"
#include "common/base/secret.h"
#include "common/http/wiped_heap.h"
#include "common/net/address.h"
#include "common/net/socket_path.h"
#include <stdio.h>
#include <uv.h>

#define RESPONSE_HEADERS_MAX 256u
#define REFUSAL_MAX 256u
#define PATIENCE_MIN_MS 100
#define POSTPONED_FACTOR 4 /* such a request waits for us, and gets that much more time */
#define LARGE_MS 10000     /* for sending more than HTTP_POST_MAX */
#define TURN_MS 2000       /* for which one large request keeps the others unread */
#define ADDRESS_IN_USE "another program listens there; stop it or choose another address"

union endpoint {
    uv_handle_t handle;
    uv_stream_t stream;
    uv_tcp_t tcp;
    uv_pipe_t pipe;
};

struct client {
    struct http_server *server;
    uint64_t id; /* counts up in the order of arrival; 0: this slot is free */
    union endpoint socket;
    struct http_reader *reader;
    bool is_head, is_postponed, was_replaced;
    bool is_large, awaits_turn, was_continued;
    size_t received_len;  /* of a request that is not complete yet */
    uint64_t since_ms;    /* its arrival, the end of its request, or the start of its response */
    uint64_t patience_ms; /* from then on, until it may be replaced */
    struct wiped_buf response, saved;
    uv_write_t write;
};

struct http_server {
    union endpoint listener;
    uv_timer_t timer; /* runs while a connection waits for a slot */
    uv_timer_t turn_timer;
    struct client *turn; /* the large request that is being read or answered, or NULL */
    bool is_unix;
    bool is_accept_pending; /* a connection waits for a slot; libuv reports no other until it is accepted */
    unsigned handle_count;
    uint64_t last_id;
    struct http_handlers handlers;
    char input[HTTP_REQUEST_MAX]; /* shared by all clients, because each piece is parsed at once */
    struct client clients[HTTP_CLIENTS_MAX];
};

static void accept_into(struct http_server *s, struct client *c);
static void pass_turn(struct http_server *s);

/* ---- handles */

static void add_handle(struct http_server *s, uv_loop_t *loop, union endpoint *e, void *data)
{
    if (s->is_unix)
        (void)uv_pipe_init(loop, &e->pipe, 0);
    else
        (void)uv_tcp_init(loop, &e->tcp);
    e->handle.data = data;
    s->handle_count++;
}

/* The server is freed with its last handle. */
static void remove_handle(struct http_server *s)
{
    if (--s->handle_count == 0)
        wiped_heap_free(s);
}

static void on_client_closed(uv_handle_t *handle)
{
    struct client *c = handle->data;
    http_reader_free(c->reader);
    wiped_heap_free(c->response.p);
    wiped_heap_free(c->saved.p);

    c->id = 0;
    c->is_postponed = false;
    if (c->server->turn == c)
        pass_turn(c->server);
    if (c->server->is_accept_pending)
        accept_into(c->server, c);
    remove_handle(c->server);
}

static void close_client(struct client *c)
{
    c->awaits_turn = false;
    if (c->id != 0 && !uv_is_closing(&c->socket.handle))
        uv_close(&c->socket.handle, on_client_closed);
}

/* ---- responses */

static const char *reason_phrase(enum http_code code)
{
    switch (code) {
    case HTTP_OK:
        return "OK";
    case HTTP_BAD_REQUEST:
        return "Bad Request";
    case HTTP_FORBIDDEN:
        return "Forbidden";
    case HTTP_NOT_FOUND:
        return "Not Found";
    case HTTP_NOT_ALLOWED:
        return "Method Not Allowed";
    case HTTP_CONFLICT:
        return "Conflict";
    case HTTP_UNPROCESSABLE:
        return "Unprocessable Entity";
    case HTTP_FAILED:
        return "Internal Server Error";
    case HTTP_UNAVAILABLE:
        return "Service Unavailable";
    }
    return "";
}

static void on_written(uv_write_t *write, int status)
{
    (void)status;
    close_client(write->handle->data);
}

static void respond(struct client *c, enum http_code code, const char *content_type, struct bytes body)
{
    const struct http_handlers *h = &c->server->handlers;
    const char *other_methods = h->post != NULL ? ", POST" : "";
    struct buf head;
    c->is_postponed = false;
    c->since_ms = uv_now(c->socket.handle.loop);

    buf_init(&head, RESPONSE_HEADERS_MAX);
    buf_printf(&head,
               "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\nAllow: GET, HEAD%s\r\n"
               "Connection: close\r\n\r\n",
               (int)code, reason_phrase(code), content_type != NULL ? content_type : h->content_type, body.len,
               h->any != NULL ? ", POST, PUT" : other_methods);
    const bool is_ready = buf_ok(&head) && wiped_buf_put(&c->response, buf_view(&head)) == 0 &&
                          wiped_buf_put(&c->response, c->is_head ? BYTES_NONE : body) == 0;
    buf_done(&head);

    uv_buf_t out = uv_buf_init((char *)c->response.p, (unsigned)c->response.len);
    if (!is_ready || uv_write(&c->write, &c->socket.stream, &out, 1, on_written) != 0)
        close_client(c);
}

static void refuse(struct client *c, enum http_code code, const char *why)
{
    const struct http_handlers *h = &c->server->handlers;
    const char *before = h->before_refusal != NULL ? h->before_refusal : "";
    const char *after = h->after_refusal != NULL ? h->after_refusal : "";

    char body[REFUSAL_MAX];
    (void)snprintf(body, sizeof(body), "%s%s%s\n", before, why, after);
    respond(c, code, NULL, bytes_str(body));
}

void http_server_respond(struct http_server *s, uint64_t request_id, enum http_code code, const char *content_type,
                         struct bytes body)
{
    for (struct client *c = s->clients; c < s->clients + HTTP_CLIENTS_MAX; c++)
        if (c->id == request_id && !uv_is_closing(&c->socket.handle))
            respond(c, code, content_type, body);
}

/* ---- requests */

static void serve_get(struct client *c, struct bytes path)
{
    const struct http_handlers *h = &c->server->handlers;
    struct buf body;
    buf_init(&body, HTTP_BODY_MAX);
    enum http_code code = h->get(h->arg, path, &body);
    if (buf_ok(&body))
        respond(c, code, NULL, buf_view(&body));
    else
        close_client(c);
    buf_done(&body);
}

static void serve_any(struct client *c)
{
    const struct http_handlers *h = &c->server->handlers;
    uint32_t uid = HTTP_NO_UID;
    struct ucred peer;
    socklen_t len = sizeof(peer);
    uv_os_fd_t fd = -1;
    if (c->server->is_unix && uv_fileno(&c->socket.handle, &fd) == 0 &&
        getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0)
        uid = peer.uid;

    c->is_postponed = true; /* until the response */
    h->any(h->arg, c->id, http_reader_message(c->reader), uid);
}

struct wiped_buf *http_server_saved(struct http_server *s, uint64_t request_id)
{
    for (struct client *c = s->clients; c < s->clients + HTTP_CLIENTS_MAX; c++)
        if (c->id == request_id)
            return &c->saved;
    return NULL;
}

void http_server_retry(struct http_server *s)
{
    for (struct client *c = s->clients; c < s->clients + HTTP_CLIENTS_MAX; c++)
        if (c->id != 0 && c->is_postponed && !uv_is_closing(&c->socket.handle))
            serve_any(c);
}

static void serve(struct client *c, const struct http_message *request)
{
    const struct http_handlers *h = &c->server->handlers;
    c->is_head = request->method == HTTP_METHOD_HEAD;
    if (h->any != NULL)
        serve_any(c);
    else if (request->method == HTTP_METHOD_GET || c->is_head)
        serve_get(c, request->path);
    else if (request->method == HTTP_METHOD_POST && h->post != NULL)
        h->post(h->arg, c->id, request->path, request->body);
    else
        refuse(c, HTTP_NOT_ALLOWED, "this method is not allowed; use GET");
}

static void on_alloc(uv_handle_t *handle, size_t suggested_len, uv_buf_t *ret)
{
    struct client *c = handle->data;
    (void)suggested_len;
    *ret = uv_buf_init(c->server->input, sizeof(c->server->input));
}

/* Nothing has been written to the connection before, so its buffer has room for this line. */
static bool send_continue(struct client *c)
{
    char line[] = "HTTP/1.1 100 Continue\r\n\r\n";
    const uv_buf_t out = uv_buf_init(line, sizeof(line) - 1);
    c->was_continued = true;
    return uv_try_write(&c->socket.stream, &out, 1) == (int)out.len;
}

static void await_turn(struct client *c);

static void await_rest(struct client *c)
{
    const bool needs_continue = !c->was_continued && http_reader_expects_continue(c->reader);
    const bool is_connected = !needs_continue || send_continue(c);
    if (!is_connected)
        close_client(c);
    else if (c->received_len >= HTTP_REQUEST_MAX && !c->is_large)
        await_turn(c);
}

static void on_read(uv_stream_t *stream, ssize_t len, const uv_buf_t *input)
{
    struct client *c = stream->data;
    if (len < 0) {
        close_client(c);
        return;
    }

    int rc = http_reader_feed(c->reader, BYTES(input->base, (size_t)len));
    const struct http_message *request = http_reader_message(c->reader);
    wipe(input->base, (size_t)len);
    c->received_len += (size_t)len;
    if (rc == 0 && request == NULL) {
        await_rest(c);
        return;
    }

    c->received_len = 0;
    c->since_ms = uv_now(stream->loop);
    (void)uv_read_stop(stream);
    if (request != NULL)
        serve(c, request);
    else if (rc == ERR_TOO_LONG)
        refuse(c, HTTP_BAD_REQUEST, "the request is too long");
    else if (rc == ERR_FORMAT)
        refuse(c, HTTP_BAD_REQUEST, "the request is not valid HTTP");
    else
        refuse(c, HTTP_UNAVAILABLE, "there is no memory for the request; try again later");
}

/* ---- large requests take turns, because a few that were read at once would leave no locked memory for an answer */

static void resume(struct client *c)
{
    c->awaits_turn = false;
    c->since_ms = uv_now(c->socket.handle.loop);
    if (uv_read_start(&c->socket.stream, on_alloc, on_read) != 0)
        close_client(c);
}

/* A peer that stalls, or a request that waits for approvers, must not keep the others waiting. */
static void on_turn_expired(uv_timer_t *timer)
{
    struct http_server *s = timer->data;
    s->turn = NULL;
    for (struct client *c = s->clients; c < s->clients + HTTP_CLIENTS_MAX; c++)
        if (c->awaits_turn)
            resume(c);
}

static void pass_turn(struct http_server *s)
{
    s->turn = NULL;
    for (struct client *c = s->clients; c < s->clients + HTTP_CLIENTS_MAX; c++) {
        if (!c->awaits_turn)
            continue;
        c->since_ms = uv_now(s->timer.loop); /* it waits for us, so it must not be replaced as idle */
        if (s->turn == NULL || c->id < s->turn->id)
            s->turn = c;
    }

    if (s->turn != NULL) {
        (void)uv_timer_start(&s->turn_timer, on_turn_expired, TURN_MS, 0);
        resume(s->turn);
    }
}

static void await_turn(struct client *c)
{
    c->is_large = c->awaits_turn = true;
    (void)uv_read_stop(&c->socket.stream);
    if (c->server->turn == NULL)
        pass_turn(c->server);
}

/* ---- listening */

/* The kernel's queue can hold thousands of idle connections. So each one that had to be replaced leaves less time to
 * the next in its slot, until that slot serves a request again. */
static void accept_into(struct http_server *s, struct client *c)
{
    const uint64_t patience_ms = c->was_replaced ? max_u64(c->patience_ms / 8, PATIENCE_MIN_MS) : HTTP_PATIENCE_MS;
    s->is_accept_pending = false;
    (void)uv_timer_stop(&s->timer);
    *c =
        (struct client){.server = s, .id = ++s->last_id, .since_ms = uv_now(s->timer.loop), .patience_ms = patience_ms};
    add_handle(s, s->listener.handle.loop, &c->socket, c);

    if (uv_accept(&s->listener.stream, &c->socket.stream) != 0 ||
        http_reader_new(HTTP_KIND_REQUEST, s->handlers.request_max, &c->reader) != 0 ||
        uv_read_start(&c->socket.stream, on_alloc, on_read) != 0)
        close_client(c);
}

static uint64_t due_ms(const struct client *c)
{
    return c->since_ms + c->patience_ms * (c->is_postponed ? POSTPONED_FACTOR : 1);
}

static bool is_replaced_before(const struct client *a, const struct client *b)
{
    if (a->is_postponed != b->is_postponed)
        return b->is_postponed;
    return due_ms(a) != due_ms(b) ? due_ms(a) < due_ms(b) : a->id < b->id;
}

/* All slots are in use. on_client_closed accepts the waiting connection. */
static void make_room(uv_timer_t *timer)
{
    struct http_server *s = timer->data;
    struct client *first = s->clients;
    for (struct client *c = s->clients; c < s->clients + HTTP_CLIENTS_MAX; c++)
        if (is_replaced_before(c, first))
            first = c;

    const uint64_t now_ms = uv_now(timer->loop);
    if (due_ms(first) > now_ms) {
        (void)uv_timer_start(timer, make_room, due_ms(first) - now_ms, 0);
        return;
    }

    if (first->is_postponed && !uv_is_closing(&first->socket.handle))
        refuse(first, HTTP_UNAVAILABLE, "too many requests are waiting; try again later");
    first->was_replaced = true;
    close_client(first);
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct http_server *s = listener->data;
    struct client *free_slot = NULL;
    if (status != 0)
        return;

    for (struct client *c = s->clients; c < s->clients + HTTP_CLIENTS_MAX; c++) {
        if (c->id == 0)
            free_slot = c;
        else if (c->received_len > HTTP_POST_MAX && uv_now(listener->loop) > c->since_ms + LARGE_MS)
            close_client(c); /* a few of them could otherwise keep all locked memory */
    }

    s->is_accept_pending = true;
    if (free_slot != NULL)
        accept_into(s, free_slot);
    else
        make_room(&s->timer);
}

/* Returns 0 or a libuv error. */
static int bind_to(struct http_server *s, const char *address)
{
    struct sockaddr_storage to;
    if (s->is_unix) {
        TRY(uv_pipe_bind(&s->listener.pipe, address));
        return uv_pipe_chmod(&s->listener.pipe, UV_READABLE | UV_WRITABLE);
    }
    if (address_parse(address, &to) != 0)
        return UV_EINVAL;
    return uv_tcp_bind(&s->listener.tcp, (struct sockaddr *)&to, 0);
}

static int listen_on(struct http_server *s, const char *address, struct err *err)
{
    if (s->is_unix)
        TRY(socket_path_clear(address, ADDRESS_IN_USE, err));

    int rc = bind_to(s, address);
    if (rc == 0)
        rc = uv_listen(&s->listener.stream, SOMAXCONN, on_connection);
    if (rc == 0)
        return 0;

    if (rc == UV_EACCES && s->is_unix) /* libuv reports ENOENT as EACCES here */
        return err_set(err, ERR_CONFIG, "%s: cannot create the socket; choose a directory that exists and is writable",
                       address);
    return err_set(err, ERR_CONFIG, "%s: %s", address, rc == UV_EADDRINUSE ? ADDRESS_IN_USE : uv_strerror(rc));
}

int http_server_start(uv_loop_t *loop, const char *address, const struct http_handlers *handlers,
                      struct http_server **ret, struct err *err)
{
    struct http_server *s = wiped_heap_alloc(sizeof(*s));
    if (s == NULL)
        return err_nomem(err);

    s->is_unix = address[0] == '/';
    s->handlers = *handlers;
    if (handlers->request_max == 0)
        s->handlers.request_max = handlers->post != NULL ? HTTP_POST_MAX : HTTP_REQUEST_MAX;

    add_handle(s, loop, &s->listener, s);
    (void)uv_timer_init(loop, &s->timer);
    (void)uv_timer_init(loop, &s->turn_timer);
    s->timer.data = s->turn_timer.data = s;
    s->handle_count += 2;

    int rc = listen_on(s, address, err);
    if (rc == 0)
        *ret = s;
    else
        http_server_stop(s);
    return rc;
}

static void on_own_handle_closed(uv_handle_t *handle)
{
    remove_handle(handle->data);
}

void http_server_stop(struct http_server *s)
{
    s->is_accept_pending = false;
    for (size_t i = 0; i < HTTP_CLIENTS_MAX; i++)
        close_client(&s->clients[i]);
    uv_close((uv_handle_t *)&s->timer, on_own_handle_closed);
    uv_close((uv_handle_t *)&s->turn_timer, on_own_handle_closed);
    uv_close(&s->listener.handle, on_own_handle_closed); /* this also removes a unix socket */
}
