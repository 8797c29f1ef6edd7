/* grpc_session: the only file that calls libnghttp2.
 *
 * Each HTTP/2 stream is one call:
 *
 *     receiving ──end of the request──► waiting ──the service has a result──► answered
 *
 * A call is freed when its stream closes, which the peer may do at any time. */
#include "orchestrator/bridge/grpc_session.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/http/wiped_heap.h"
#include <nghttp2/nghttp2.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

#define METHOD_MAX 127
#define PREFIX_LEN 5u /* of a message: whether it is compressed, and its length */

enum call_state { CALL_RECEIVING, CALL_WAITING, CALL_ANSWERED };

struct call {
    int32_t stream;
    enum call_state state;
    char method[METHOD_MAX + 1];
    struct wiped_buf request, response; /* with their prefixes */
    bool is_too_long;
    struct cursor unsent;
};

struct grpc_session {
    nghttp2_session *http2;
    struct grpc_service service;
    struct call *calls[GRPC_CALLS_MAX];
};

/* ---- responses */

static nghttp2_nv header(const char *name, const char *value)
{
    return (nghttp2_nv){(uint8_t *)name, (uint8_t *)value, strlen(name), strlen(value), NGHTTP2_NV_FLAG_NONE};
}

/* Source: doc/statuscodes.md in github.com/grpc/grpc. */
static const char *status_of(int code)
{
    if (code == ERR_USAGE)
        return "3"; /* INVALID_ARGUMENT */
    if (code == ERR_NOT_FOUND)
        return "5";
    if (code == ERR_VERSION)
        return "12"; /* UNIMPLEMENTED */
    if (err_exit(code) == EXIT_DENIED)
        return "7";                                          /* PERMISSION_DENIED */
    return err_exit(code) == EXIT_UNAVAILABLE ? "14" : "13"; /* UNAVAILABLE, INTERNAL */
}

/* gRPC percent-encodes a message, and HTTP/2 allows no space at the end of a header's value. */
static bool needs_escape(const uint8_t *p)
{
    return *p < ' ' || *p > '~' || *p == '%' || (*p == ' ' && p[1] == '\0');
}

static int send_error(struct grpc_session *s, const struct call *c, const struct err *err)
{
    CLEANUP(buf_done) struct buf text = {.max = (size_t)3 * ERR_TEXT_MAX};
    for (const uint8_t *p = (const uint8_t *)err->text; *p != '\0'; p++)
        if (needs_escape(p))
            buf_printf(&text, "%%%02X", *p);
        else
            buf_u8(&text, *p);

    const char *message = buf_cstr(&text);
    const nghttp2_nv headers[] = {header(":status", "200"), header("content-type", "application/grpc"),
                                  header("grpc-status", status_of(err->code)),
                                  header("grpc-message", message != NULL ? message : "")};
    return nghttp2_submit_response(s->http2, c->stream, headers, COUNT_OF(headers), NULL);
}

static ssize_t on_room(nghttp2_session *http2, int32_t stream, uint8_t *room, size_t room_len, uint32_t *flags,
                       nghttp2_data_source *source, void *)
{
    struct call *c = source->ptr;
    struct bytes piece;
    const nghttp2_nv trailer = header("grpc-status", "0");

    if (cursor_take(&c->unsent, min_size(room_len, c->unsent.left.len), &piece) != 0)
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    memcpy(room, piece.p, piece.len);
    if (c->unsent.left.len > 0)
        return (ssize_t)piece.len;

    *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
    return nghttp2_submit_trailer(http2, stream, &trailer, 1) == 0 ? (ssize_t)piece.len : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int send_response(struct grpc_session *s, struct call *c, const struct grpc_response *response)
{
    const nghttp2_nv headers[] = {header(":status", "200"), header("content-type", "application/grpc")};
    const nghttp2_data_provider body = {.source.ptr = c, .read_callback = on_room};
    const uint8_t prefix[PREFIX_LEN] = {0, 0, 0, (uint8_t)(response->len >> 8), (uint8_t)response->len};

    TRY(wiped_buf_put(&c->response, BYTES_OF(prefix)));
    TRY(wiped_buf_put(&c->response, BYTES(response->message, response->len)));

    c->unsent.left = BYTES(c->response.p, c->response.len);
    return nghttp2_submit_response(s->http2, c->stream, headers, COUNT_OF(headers), &body);
}

static int ask_service(struct grpc_session *s, const struct call *c, struct grpc_response *ret, struct err *err)
{
    struct cursor in = {BYTES(c->request.p, c->request.len)};
    uint8_t is_compressed = 0;
    uint32_t len = 0;

    if (c->is_too_long)
        return err_set(err, ERR_USAGE, "a request may have up to %zu bytes", GRPC_REQUEST_MAX);
    if (cursor_u8(&in, &is_compressed) != 0 || cursor_u32be(&in, &len) != 0 || is_compressed != 0 || len != in.left.len)
        return err_set(err, ERR_USAGE, "a request must be one gRPC message without compression");
    return s->service.call(s->service.arg, c->method, in.left, ret, err);
}

static void call_step(struct grpc_session *s, struct call *c)
{
    struct err err = {0};
    struct grpc_response *response = wiped_heap_alloc(sizeof(*response));
    int rc;
    if (response == NULL)
        rc = err_set(&err, ERR_BUSY, "no locked memory is left");
    else
        rc = ask_service(s, c, response, &err);
    c->state = rc > 0 ? CALL_WAITING : CALL_ANSWERED;

    int send_rc = 0;
    if (rc == 0)
        send_rc = send_response(s, c, response);
    else if (rc < 0)
        send_rc = send_error(s, c, &err);
    if (send_rc != 0)
        (void)nghttp2_submit_rst_stream(s->http2, NGHTTP2_FLAG_NONE, c->stream, NGHTTP2_INTERNAL_ERROR);

    wiped_heap_free(response);
}

/* ---- requests */

static void call_free(struct call *c)
{
    if (c == NULL)
        return;
    wiped_heap_free(c->request.p);
    wiped_heap_free(c->response.p);
    free(c);
}

static int on_begin_headers(nghttp2_session *http2, const nghttp2_frame *frame, void *arg)
{
    struct grpc_session *s = arg;
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0;

    for (size_t i = 0; i < GRPC_CALLS_MAX; i++) {
        if (s->calls[i] != NULL)
            continue;
        s->calls[i] = calloc(1, sizeof(*s->calls[i]));
        if (s->calls[i] == NULL)
            break;
        s->calls[i]->stream = frame->hd.stream_id;
        return nghttp2_session_set_stream_user_data(http2, frame->hd.stream_id, s->calls[i]);
    }
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE; /* resets the stream */
}

static int on_header(nghttp2_session *http2, const nghttp2_frame *frame, const uint8_t *name, size_t name_len,
                     const uint8_t *value, size_t value_len, [[maybe_unused]] uint8_t flags, void *)
{
    struct call *c = nghttp2_session_get_stream_user_data(http2, frame->hd.stream_id);
    if (c != NULL && bytes_is(BYTES(name, name_len), ":path") && value_len <= METHOD_MAX) {
        memcpy(c->method, value, value_len);
        c->method[value_len] = '\0';
    }
    return 0;
}

static int on_data(nghttp2_session *http2, [[maybe_unused]] uint8_t flags, int32_t stream, const uint8_t *data,
                   size_t len, void *)
{
    struct call *c = nghttp2_session_get_stream_user_data(http2, stream);
    if (c == NULL || len == 0)
        return 0;

    c->is_too_long = c->is_too_long || len > PREFIX_LEN + GRPC_REQUEST_MAX - c->request.len;
    return c->is_too_long || wiped_buf_put(&c->request, BYTES(data, len)) == 0 ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int on_frame(nghttp2_session *http2, const nghttp2_frame *frame, void *arg)
{
    struct call *c = nghttp2_session_get_stream_user_data(http2, frame->hd.stream_id);
    bool is_last = (frame->hd.type == NGHTTP2_DATA || frame->hd.type == NGHTTP2_HEADERS) &&
                   (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (c != NULL && c->state == CALL_RECEIVING && is_last)
        call_step(arg, c);
    return 0;
}

static int on_stream_closed(nghttp2_session *http2, int32_t stream, [[maybe_unused]] uint32_t error, void *arg)
{
    struct grpc_session *s = arg;
    (void)nghttp2_session_set_stream_user_data(http2, stream, NULL);
    for (size_t i = 0; i < GRPC_CALLS_MAX; i++)
        if (s->calls[i] != NULL && s->calls[i]->stream == stream) {
            call_free(s->calls[i]);
            s->calls[i] = NULL;
        }
    return 0;
}

/* ---- memory, because the library's buffers hold plaintexts */

static void *on_malloc(size_t len, void *)
{
    return wiped_heap_alloc(len);
}

static void *on_calloc(size_t count, size_t len, void *)
{
    size_t total;
    return ckd_mul(&total, count, len) ? NULL : wiped_heap_alloc(total);
}

static void *on_realloc(void *p, size_t len, void *)
{
    return wiped_heap_realloc(p, len);
}

static void on_free(void *p, void *)
{
    wiped_heap_free(p);
}

/* ---- the session */

static bool start_http2(struct grpc_session *s, nghttp2_session_callbacks *callbacks)
{
    static nghttp2_mem memory = {.malloc = on_malloc, .free = on_free, .calloc = on_calloc, .realloc = on_realloc};
    const nghttp2_settings_entry limit = {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, GRPC_CALLS_MAX};

    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_closed);

    return nghttp2_session_server_new3(&s->http2, callbacks, s, NULL, &memory) == 0 &&
           nghttp2_submit_settings(s->http2, NGHTTP2_FLAG_NONE, &limit, 1) == 0;
}

int grpc_session_new(const struct grpc_service *service, struct grpc_session **ret)
{
    nghttp2_session_callbacks *callbacks = NULL;
    struct grpc_session *s = calloc(1, sizeof(*s));
    bool ok = s != NULL && nghttp2_session_callbacks_new(&callbacks) == 0 && start_http2(s, callbacks);
    nghttp2_session_callbacks_del(callbacks);
    if (!ok) {
        grpc_session_free(s);
        return ERR_NOMEM;
    }

    s->service = *service;
    *ret = s;
    return 0;
}

void grpc_session_free(struct grpc_session *s)
{
    if (s == NULL)
        return;
    nghttp2_session_del(s->http2);
    for (size_t i = 0; i < GRPC_CALLS_MAX; i++)
        call_free(s->calls[i]);
    free(s);
}

int grpc_session_feed(struct grpc_session *s, struct bytes input)
{
    return input.len == 0 || nghttp2_session_mem_recv(s->http2, input.p, input.len) >= 0 ? 0 : ERR_FORMAT;
}

void grpc_session_retry(struct grpc_session *s)
{
    for (size_t i = 0; i < GRPC_CALLS_MAX; i++)
        if (s->calls[i] != NULL && s->calls[i]->state == CALL_WAITING)
            call_step(s, s->calls[i]);
}

int grpc_session_output(struct grpc_session *s, struct bytes *ret_output)
{
    const uint8_t *data = NULL;
    ssize_t len = nghttp2_session_mem_send(s->http2, &data);
    if (len < 0 || (len == 0 && !nghttp2_session_want_read(s->http2) && !nghttp2_session_want_write(s->http2)))
        return ERR_CLOSED;
    *ret_output = BYTES(data, (size_t)len);
    return 0;
}
