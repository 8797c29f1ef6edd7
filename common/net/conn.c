/* conn: a stream on a libuv loop that speaks frames, over TLS or plain.
 *
 *   CONNECTING --connected--> SHAKING --handshake done--> OPEN --conn_close, peer's end, TLS alert--> CLOSING
 *        |                       |                          |                                           |
 *        +-----------------------+---- error, deadline -----+------ flushed, lingered or out of time ---+--> CLOSED
 *
 * Plain connections skip SHAKING. CLOSED: all four handles are being closed; the last close callback tells the owner
 * and frees. Two timers: `guard` is conn's own (handshake, then a frame that began, then closing), `owner` is
 * conn_deadline's. `kick` is an idle handle that brings work back to the loop which must not happen inside a conn_ call
 * (ready, resuming).
 *
 * Data: socket -> tls -> plaintext -> frame reader -> owner. When the owner pauses in the middle of a chunk, the rest
 * waits in `held`, reading stops, and nothing else is buffered by us.
 *
 * The shared bound counts received bytes only, or headers alone could use it up; a connection's
 * own bytes let a Begin in beside peers that fill it. The connection that exceeds it is closed,
 * not the largest: an honest newcomer with a whole roster is the largest. */
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/net/conn_internal.h"
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#define CLOSE_MS 5000  /* for flushing what is queued */
#define LINGER_MS 1000 /* for the peer's end after ours, so that no reset overtakes our last words */

/* Where a read puts its bytes, used up inside its callback: one for each thread that reads, gone with it. A
 * thread-local array would cost every other thread of the program as much. */
static pthread_key_t input_key;
static pthread_once_t input_once = PTHREAD_ONCE_INIT;
static bool input_ready;

static void make_input_key(void)
{
    input_ready = pthread_key_create(&input_key, free) == 0;
}

/* NULL: out of memory, or of keys. */
static void *thread_input(void)
{
    if (pthread_once(&input_once, make_input_key) != 0 || !input_ready)
        return NULL;
    void *input = pthread_getspecific(input_key);
    if (input != NULL)
        return input;
    input = malloc(CONN_CHUNK);
    if (input == NULL || pthread_setspecific(input_key, input) == 0)
        return input;
    free(input);
    return NULL;
}

static void on_guard(uv_timer_t *timer);
static void on_kick(uv_idle_t *idle);

/* The loop reads the clock once in each iteration. A pause of the process since then must not count against a peer. */
static void start_timer(uv_timer_t *timer, uv_timer_cb expired, uint64_t ms)
{
    uv_update_time(timer->loop);
    (void)uv_timer_start(timer, expired, ms, 0);
}

/* ---- what arrives, what waits to be written, and how much of it all share */

static size_t beyond_own(size_t bytes)
{
    return bytes > CONN_OWN_BYTES ? bytes - CONN_OWN_BYTES : 0;
}

/* False when there is no room for more. */
static bool account(struct conn *c, size_t arrived, size_t queued)
{
    size_t was = beyond_own(c->arrived) + beyond_own(c->queued), is = beyond_own(arrived) + beyond_own(queued);
    c->arrived = arrived;
    c->queued = queued;
    if (c->shared == NULL)
        return true;
    *c->shared = *c->shared - was + is;
    return is <= was || *c->shared <= c->shared_max || mutant("SHARE");
}

/* Who does not read its answers is not asked for more. */
static bool is_held_up(const struct conn *c)
{
    return c->paused || (c->shared != NULL && c->queued > CONN_OWN_BYTES);
}

static void drop_input(struct conn *c)
{
    frame_reader_free(c->reader);
    c->reader = NULL;
    buf_done(&c->held);
    (void)account(c, 0, c->queued);
}

/* ---- the end */

void conn_free(struct conn *c)
{
    tls_free(c->tls);
    tls_context_unref(c->context);
    frame_reader_free(c->reader);
    buf_done(&c->held);
    free(c);
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct conn *c = handle->data;
    if (--c->handles > 0)
        return;
    if (!c->silent && c->events->on_close != NULL)
        c->events->on_close(c, c->arg, &c->why);
    conn_free(c);
}

static void close_now(struct conn *c)
{
    if (c->state == STATE_CLOSED)
        return;
    c->state = STATE_CLOSED;
    uv_close(&c->u.handle, on_handle_closed);
    uv_close((uv_handle_t *)&c->guard, on_handle_closed);
    uv_close((uv_handle_t *)&c->owner, on_handle_closed);
    uv_close((uv_handle_t *)&c->kick, on_handle_closed);
}

static void stop_reading(struct conn *c)
{
    if (c->reading)
        (void)uv_read_stop(&c->u.stream);
    c->reading = false;
}

static void on_discard(uv_stream_t *stream, ssize_t n, const uv_buf_t *)
{
    if (n < 0)
        close_now(stream->data);
}

static void on_alloc(uv_handle_t *, [[maybe_unused]] size_t suggested, uv_buf_t *buf)
{
    char *input = thread_input();
    *buf = uv_buf_init(input, input != NULL ? CONN_CHUNK : 0); /* 0: the read callback gets UV_ENOBUFS */
}

/* Everything is written and our end is sent. A socket that is closed with unread data answers with a reset, which can
 * destroy our last message on its way; so an accepted connection reads on for a moment, if more may come. */
static void on_shutdown(uv_shutdown_t *req, int status)
{
    struct conn *c = req->data;
    if (c->state != STATE_CLOSING)
        return;
    if (status != 0 || !c->accepted || !c->is_tcp || c->has_peer_ended ||
        uv_read_start(&c->u.stream, on_alloc, on_discard) != 0) {
        close_now(c);
        return;
    }
    start_timer(&c->guard, on_guard, LINGER_MS);
}

static int flush(struct conn *c, struct err *err);

static void close_flushed(struct conn *c)
{
    if (c->tls != NULL)
        tls_close(c->tls);
    c->shutdown.data = c;
    bool waits = flush(c, NULL) == 0 && (c->queued > 0 || !c->has_peer_ended) &&
                 uv_shutdown(&c->shutdown, &c->u.stream, on_shutdown) == 0;
    c->state = STATE_CLOSING;
    if (waits)
        start_timer(&c->guard, on_guard, CLOSE_MS);
    else
        close_now(c);
}

/* The one way to the end. why is kept from the first call. */
static void finish(struct conn *c, const struct err *why, bool flushed)
{
    if (c->state == STATE_CLOSED || (c->state == STATE_CLOSING && flushed))
        return;
    if (c->state != STATE_CLOSING) {
        c->why = *why;
        stop_reading(c);
        drop_input(c);
        (void)uv_timer_stop(&c->guard);
        (void)uv_timer_stop(&c->owner);
        (void)uv_idle_stop(&c->kick);
    }
    if (flushed && c->state != STATE_CONNECTING)
        close_flushed(c);
    else
        close_now(c);
}

void conn_abort(struct conn *c, int code, const char *why)
{
    struct err reason = {0};
    (void)err_set(&reason, code, "%s", why);
    finish(c, &reason, false);
}

static void on_guard(uv_timer_t *timer)
{
    struct conn *c = timer->data;
    switch (c->state) {
    case STATE_CONNECTING:
        conn_abort(c, ERR_DEADLINE, "connecting took too long");
        break;
    case STATE_SHAKING:
        if (!mutant("HANDSHAKE_TIME"))
            conn_abort(c, ERR_DEADLINE,
                       c->on_proxied != NULL ? "no PROXY header arrived in time" : "the TLS handshake took too long");
        break;
    case STATE_OPEN:
        conn_abort(c, ERR_DEADLINE, "the rest of a message did not arrive in time");
        break;
    case STATE_CLOSING:
    case STATE_CLOSED:
        close_now(c);
        break;
    }
}

static void on_owner_deadline(uv_timer_t *timer)
{
    struct conn *c = timer->data;
    conn_abort(c, ERR_DEADLINE, c->deadline_what);
}

/* ---- out */

struct write {
    uv_write_t req;
    struct conn *conn;
    size_t len;
    uint8_t data[];
};

static void on_written(uv_write_t *req, int status)
{
    struct write *w = req->data;
    struct conn *c = w->conn;
    bool was_held_up = is_held_up(c);
    (void)account(c, c->arrived, c->queued - w->len);
    free(w);
    if (status != 0 && c->state != STATE_CLOSED)
        conn_abort(c, ERR_CLOSED, uv_strerror(status));
    else if (c->state == STATE_OPEN && was_held_up && !is_held_up(c))
        (void)uv_idle_start(&c->kick, on_kick);
}

/* What the socket does not take at once; of a long message, all. An error is met again by uv_write, which tells it from
 * the loop. */
static struct bytes try_write(struct conn *c, struct bytes data)
{
    const uv_buf_t buf = uv_buf_init((char *)(uintptr_t)data.p, (unsigned)data.len);
    int n = c->queued == 0 && data.len <= CONN_OWN_BYTES ? uv_try_write(&c->u.stream, &buf, 1) : 0;
    return n > 0 ? BYTES(data.p + n, data.len - (size_t)n) : data;
}

/* Most messages need no copy, no request and no further system call. */
static int write_bytes(struct conn *c, struct bytes data, struct err *err)
{
    data = try_write(c, data);
    if (data.len == 0)
        return 0;
    struct write *w = malloc(sizeof(*w) + data.len);
    if (w == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    w->conn = c;
    w->len = data.len;
    w->req.data = w;
    memcpy(w->data, data.p, data.len);
    uv_buf_t buf =
        uv_buf_init((char *)w->data, (unsigned)data.len); /* at most CONN_QUEUE_MAX and a record's overhead */
    int rc = uv_write(&w->req, &c->u.stream, &buf, 1, on_written);
    if (rc != 0) {
        free(w);
        return err_set(err, ERR_CLOSED, "%s", uv_strerror(rc));
    }
    (void)account(c, c->arrived, c->queued + data.len); /* send_frame has looked for room */
    return 0;
}

/* Hands TLS's outgoing bytes to the socket, in one write. */
static int flush(struct conn *c, struct err *err)
{
    if (c->tls == NULL)
        return 0;
    struct bytes out = tls_outgoing(c->tls);
    if (out.len == 0)
        return 0;
    if (out.len > 2 * CONN_QUEUE_MAX - c->queued)
        return err_set(err, ERR_FULL, "the peer is not reading the responses that it causes");
    TRY(write_bytes(c, out, err));
    tls_sent(c->tls, out.len);
    return 0;
}

static int send_frame(struct conn *c, struct bytes frame, struct err *err)
{
    if (c->queued > CONN_QUEUE_MAX || frame.len > CONN_QUEUE_MAX - c->queued)
        return err_set(err, ERR_FULL, "%zu bytes are already waiting to be written", c->queued);
    size_t more = beyond_own(c->queued + frame.len) - beyond_own(c->queued);
    if (c->shared != NULL && more > 0 && *c->shared + more > c->shared_max)
        return err_set(err, ERR_BUSY, "too much output is queued on all connections together: %zu bytes", *c->shared);
    int rc = c->tls != NULL ? tls_write(c->tls, frame, err) : write_bytes(c, frame, err);
    if (rc == 0)
        rc = flush(c, err);
    if (rc != 0) /* half a message may be gone: this stream is dead */
        conn_abort(c, rc, err != NULL ? err->text : "a message could not be written");
    return rc;
}

int conn_send(struct conn *c, const struct message *m, struct err *err)
{
    if (c->state != STATE_OPEN)
        return err_set(err, ERR_CLOSED, "the connection is not open");
    CLEANUP(buf_done) struct buf frame;
    buf_init(&frame, FRAME_HEADER + message_max(m->type));
    struct message tailored = *m;
    tailored.level = c->tls != NULL ? tls_level(c->tls) : 0;
    TRY(frame_pack(&tailored, &frame, err));
    return send_frame(c, buf_view(&frame), err);
}

/* ---- in */

/* The peer will send nothing more. What we have queued is still written: it may have closed only its half. */
static void peer_ended(struct conn *c)
{
    struct err why = {0};
    c->has_peer_ended = true;
    if (frame_reader_idle(c->reader))
        (void)err_set(&why, ERR_CLOSED, "the peer closed the connection");
    else
        (void)err_set(&why, ERR_CLOSED, "the peer closed the connection in the middle of a message");
    finish(c, &why, true);
}

/* The next piece of a frame; *ret_message when it is complete. */
static int take_piece(struct conn *c, struct bytes *data, struct message **ret_message, struct err *err)
{
    size_t before = data->len;
    TRY(frame_reader_feed(c->reader, data, ret_message, err));
    if (account(c, c->arrived + before - data->len, c->queued))
        return 0;
    message_free(*ret_message);
    return err_set(err, ERR_BUSY, "too much input is buffered on all connections together: %zu bytes", *c->shared);
}

/* The owner sees a Nonce only if it acknowledges a request, and the owner allows it. */
static void take_nonce(struct conn *c, struct message *m)
{
    if (m->nonce.nonce.len != TLS_NONCE_LEN) {
        message_free(m);
        conn_abort(c, ERR_FORMAT, "the node sent a nonce that is not 32 bytes long");
        return;
    }
    tls_replace_nonce(c->tls, m->nonce.nonce.p);
    if (m->nonce.acknowledges != 0 && (c->events->allowed == NULL || c->events->allowed(c->arg, m->type)))
        c->events->on_message(c, c->arg, m);
    else
        message_free(m);
}

/* Feeds the reader until the data is used up or the owner pauses. */
static void deliver(struct conn *c, struct bytes data)
{
    while (data.len > 0 && c->state == STATE_OPEN && !is_held_up(c)) {
        struct err err = {0};
        struct message *m = NULL;
        if (take_piece(c, &data, &m, &err) != 0) {
            finish(c, &err, false);
            return;
        }
        if (m == NULL)
            continue;
        (void)uv_timer_stop(&c->guard);
        if (conn_takes_nonce(c, m->type))
            take_nonce(c, m);
        else
            c->events->on_message(c, c->arg, m);
        if (!c->paused)
            (void)account(c, 0, c->queued);
    }
    if (data.len > 0 && c->state == STATE_OPEN) {
        buf_put(&c->held, data);
        if (!buf_ok(&c->held))
            conn_abort(c, ERR_NOMEM, "out of memory");
    }
}

static void deliver_held(struct conn *c)
{
    struct buf held = c->held;
    buf_init(&c->held, CONN_CHUNK);
    deliver(c, buf_view(&held));
    buf_done(&held);
}

static void read_tls(struct conn *c)
{
    uint8_t plaintext[16384]; /* one TLS record */
    while (c->state == STATE_OPEN && !is_held_up(c)) {
        struct err err = {0};
        size_t len = 0;
        int rc = tls_read(c->tls, plaintext, sizeof(plaintext), &len, &err);
        if (rc == ERR_CLOSED)
            peer_ended(c);
        else if (rc != 0)
            finish(c, &err, true); /* our alert goes out */
        if (rc != 0 || len == 0)
            break;
        deliver(c, BYTES(plaintext, len));
    }
    struct err err = {0};
    if (c->state == STATE_OPEN && flush(c, &err) != 0) /* TLS may have answered a key update */
        finish(c, &err, false);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf);

/* Reads while the owner wants to, and watches a frame that began. */
static void settle(struct conn *c)
{
    bool wanted = c->state == STATE_SHAKING || (c->state == STATE_OPEN && c->told_ready && !is_held_up(c));
    if (!wanted) {
        stop_reading(c);
    } else if (!c->reading) {
        if (uv_read_start(&c->u.stream, on_alloc, on_read) != 0) {
            conn_abort(c, ERR_IO, "cannot read from the socket");
            return;
        }
        c->reading = true;
    }
    if (c->state != STATE_OPEN)
        return;
    if (!wanted || frame_reader_idle(c->reader))
        (void)uv_timer_stop(&c->guard);
    else if (!uv_is_active((uv_handle_t *)&c->guard))
        start_timer(&c->guard, on_guard, c->frame_ms);
}

static void tell_ready(struct conn *c)
{
    c->told_ready = true;
    (void)uv_timer_stop(&c->guard);
    if (c->events->on_ready != NULL)
        c->events->on_ready(c, c->arg);
}

/* Whatever can be done now without new bytes from the socket. */
static void step(struct conn *c)
{
    if (c->state == STATE_OPEN && !c->told_ready)
        tell_ready(c);
    if (c->state == STATE_OPEN && c->held.len > 0)
        deliver_held(c);
    if (c->state == STATE_OPEN && c->tls != NULL)
        read_tls(c);
    settle(c);
}

static void on_kick(uv_idle_t *idle)
{
    (void)uv_idle_stop(idle);
    step(idle->data);
}

static void take_ciphertext(struct conn *c, struct bytes data)
{
    struct err err = {0}, unsent = {0};
    int rc = tls_feed(c->tls, data, &err);
    if (rc == 0 && flush(c, &unsent) != 0) {
        finish(c, &unsent, false);
        return;
    }
    if (rc != 0) {
        finish(c, &err, true); /* our alert goes out */
        return;
    }
    if (c->state == STATE_SHAKING && tls_ready(c->tls))
        c->state = STATE_OPEN;
    step(c);
}

static void take_proxy_header(struct conn *c, struct bytes data)
{
    struct err err = {0};
    if (proxy_feed(&c->proxy, &data, &err) != 0 || c->proxy.result == PROXY_LOCAL) {
        finish(c, &err, false);
        return;
    }
    if (c->proxy.result == PROXY_INCOMPLETE)
        return;
    conn_proxied on_proxied = c->on_proxied;
    c->on_proxied = NULL;
    memcpy(c->address, c->proxy.address, sizeof(c->address));
    conn_name_address(c);
    on_proxied(c, c->arg);
    if (c->state == STATE_SHAKING && data.len > 0)
        take_ciphertext(c, data);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct conn *c = stream->data;
    if (n == 0)
        return; /* nothing after all */
    if (n == UV_EOF && c->state == STATE_OPEN) {
        peer_ended(c);
    } else if (n < 0) {
        conn_abort(c, ERR_CLOSED,
                   n == UV_EOF ? "the peer closed the connection during the TLS handshake" : uv_strerror((int)n));
    } else if (c->on_proxied != NULL) {
        take_proxy_header(c, BYTES(buf->base, (size_t)n));
    } else if (c->tls != NULL) {
        take_ciphertext(c, BYTES(buf->base, (size_t)n));
    } else {
        deliver(c, BYTES(buf->base, (size_t)n));
        settle(c);
    }
}

/* ---- for conn_start.c */

void conn_name_address(struct conn *c)
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    bool v4 = memcmp(c->address, mapped, sizeof(mapped)) == 0; /* also what a dual-stack listener gives */
    if (inet_ntop(v4 ? AF_INET : AF_INET6, c->address + (v4 ? 12 : 0), c->address_text, sizeof(c->address_text)) ==
        NULL)
        c->address_text[0] = '\0';
}

void conn_guard(struct conn *c, unsigned ms)
{
    start_timer(&c->guard, on_guard, ms);
}

int conn_connected(struct conn *c)
{
    if (c->tls == NULL) {
        c->state = STATE_OPEN;
        (void)uv_idle_start(&c->kick, on_kick);
        return 0;
    }
    c->state = STATE_SHAKING;
    struct err err = {0};
    if (!c->accepted) {
        TRY(tls_feed(c->tls, BYTES_NONE, &err));
        TRY(flush(c, &err));
    }
    settle(c);
    return 0;
}

/* ---- the owner's wishes */

void conn_expect_proxy(struct conn *c, conn_proxied on_proxied)
{
    c->on_proxied = on_proxied;
}

void conn_hand_over(struct conn *c, const struct conn_events *events, void *arg)
{
    c->events = events;
    c->arg = arg;
}

void conn_pause(struct conn *c, bool paused)
{
    if (c->paused == paused || c->state > STATE_OPEN)
        return;
    c->paused = paused;
    if (!paused && frame_reader_idle(c->reader))
        (void)account(c, 0, c->queued);
    if (c->state != STATE_OPEN)
        return;
    if (paused)
        settle(c);
    else
        (void)uv_idle_start(&c->kick, on_kick);
}

void conn_skip_message(struct conn *c)
{
    frame_reader_skip(c->reader);
}

bool conn_was_reached(const struct conn *c)
{
    return c->was_reached;
}

uint64_t conn_round_trip_ms(const struct conn *c)
{
    uv_os_fd_t fd;
    struct tcp_info info;
    socklen_t len = sizeof(info);
    if (!c->is_tcp || c->state == STATE_CONNECTING || uv_fileno(&c->u.handle, &fd) != 0 ||
        getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) != 0)
        return 0;
    return ((uint64_t)info.tcpi_rtt + 999) / 1000;
}

bool conn_is_sending(const struct conn *c)
{
    return c->queued > 0;
}

void conn_share(struct conn *c, size_t *total, size_t max)
{
    if (c->shared != NULL)
        *c->shared -= beyond_own(c->arrived) + beyond_own(c->queued);
    c->shared = total;
    c->shared_max = max;
    *total += beyond_own(c->arrived) + beyond_own(c->queued);
}

void conn_deadline(struct conn *c, unsigned ms, const char *what)
{
    if (c->state > STATE_OPEN)
        return;
    if (ms == 0) {
        (void)uv_timer_stop(&c->owner);
        return;
    }
    (void)snprintf(c->deadline_what, sizeof(c->deadline_what), "%s", what);
    start_timer(&c->owner, on_owner_deadline, ms);
}

void conn_close(struct conn *c)
{
    struct err none = {0};
    if (c->state < STATE_CLOSING)
        finish(c, &none, c->state == STATE_OPEN);
}

struct tls *conn_tls(struct conn *c)
{
    return c->tls;
}

void conn_address(const struct conn *c, uint8_t ret_v6[16], char ret_text[64])
{
    memcpy(ret_v6, c->address, sizeof(c->address));
    memcpy(ret_text, c->address_text, sizeof(c->address_text));
}

int conn_peer_uid(struct conn *c, unsigned *ret_uid)
{
    uv_os_fd_t fd;
    struct ucred cred;
    socklen_t len = sizeof(cred);
    if (c->is_tcp || uv_fileno(&c->u.handle, &fd) != 0 || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &cred, &len) != 0)
        return ERR_IO;
    *ret_uid = cred.uid;
    return 0;
}
