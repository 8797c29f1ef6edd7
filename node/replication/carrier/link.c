/* link: the mailbox, and one stream with one receive and one send under way at most. */
#include "node/replication/carrier/link.h"
#include "common/base/mutant.h"
#include "proto/frame.h"
#include "proto/level.h"
#include <nng/nng.h>
#include <stdlib.h>
#include <string.h>

#define PREFACE "enfgsp1\n"
#define PREFACE_LEN 8u
#define CHUNK 16384u            /* a TLS record */
#define UNSENT_MAX (2u * CHUNK) /* of what TLS itself has to say: handshake, alerts */
#define WIRE_MAX (UNSENT_MAX + 2u * CHUNK)

/* ---- mailbox */

static void on_woken(uv_async_t *w)
{
    struct mailbox *b = (struct mailbox *)(void *)w; /* its first member */
    (void)pthread_mutex_lock(&b->lock);
    struct mail *m = b->first;
    b->first = NULL;
    b->last = &b->first;
    (void)pthread_mutex_unlock(&b->lock);
    b->is_routine = true;
    while (m != NULL) {
        (void)pthread_mutex_lock(&b->lock);
        struct mail *next = m->next;
        m->posted = false;
        (void)pthread_mutex_unlock(&b->lock);
        b->is_routine = b->is_routine && m->is_routine;
        m->on(m->arg); /* may free m */
        m = next;
    }
    b->after(b->arg);
}

int mailbox_init(struct mailbox *b, uv_loop_t *loop, void (*after)(void *arg), void *arg)
{
    *b = (struct mailbox){.due_ms = UINT64_MAX, .after = after, .arg = arg};
    b->last = &b->first;
    if (pthread_mutex_init(&b->lock, NULL) != 0)
        return ERR_NOMEM;
    if (uv_async_init(loop, &b->async, on_woken) != 0) {
        (void)pthread_mutex_destroy(&b->lock);
        return ERR_NOMEM;
    }
    return 0;
}

/* The loop is woken under the lock, so that no thread touches the handle after mailbox_deafen. */
void mail_post(struct mail *m)
{
    struct mailbox *b = m->box;
    (void)pthread_mutex_lock(&b->lock);
    if (!m->posted && !b->deaf) {
        m->posted = true;
        m->next = NULL;
        *b->last = m;
        b->last = &m->next;
        (void)uv_async_send(&b->async);
    }
    (void)pthread_mutex_unlock(&b->lock);
}

void mail_callback(void *mail)
{
    mail_post(mail);
}

void mailbox_deafen(struct mailbox *b)
{
    (void)pthread_mutex_lock(&b->lock);
    b->deaf = true;
    (void)pthread_mutex_unlock(&b->lock);
}

void mailbox_done(struct mailbox *b)
{
    (void)pthread_mutex_destroy(&b->lock);
}

/* ---- link
 *
 *   OPENING ──preface──► OPEN ──link_end, error, time──► ENDED ──receive, send and end reported──► gone, ended()
 *
 * A stream of nng's is closed once, by link_end; that completes what is under way. It is freed when all has completed,
 * and nothing is asked of it in between: nng 1.5.2 forgets what is asked of a closed stream. */

struct link {
    struct mailbox *box;
    struct link_handlers h;
    const struct link_times *times;
    void *arg;
    nng_stream *stream;
    struct tls *tls;
    nng_aio *receive, *send;
    nng_aio *offer; /* without a callback: see send_at_once */
    struct mail on_receive, on_send, on_end;
    bool receiving, sending, opened, over, end_seen;
    bool begun;  /* the record that comes may come */
    bool paused; /* it may not, or it is there and was not taken */
    int code;
    const char *why;
    uint64_t open_until, record_until, send_until; /* 0: none */
    uint64_t look_ms;                              /* next look at the connection */
    uint8_t in[CHUNK];                             /* nng's while it receives; then what TLS has decrypted */
    size_t in_at, in_len;
    uint8_t head[LINK_HEADER_LEN];
    size_t head_len;
    uint64_t number;
    size_t want; /* length of the record that comes; 0: its head comes */
    struct buf record;
    struct link_out *first, **last;
    size_t sent, piece; /* of first; of it under way */
    struct buf wire;    /* what nng is sending: that piece encrypted, and what TLS had to say */
    size_t wire_at;
    struct link_out preface;
};

static uint64_t now_of(const struct link *l)
{
    return uv_now(l->box->async.loop);
}

static uint64_t due_in(const struct link *l, unsigned ms)
{
    uint64_t due = now_of(l) + ms;
    l->box->due_ms = due < l->box->due_ms ? due : l->box->due_ms;
    return due;
}

/* The same moment for all links, so that an idle node wakes once for them. */
static uint64_t next_look_ms(const struct link *l)
{
    return (now_of(l) / LINK_LOOK_MS + 1) * LINK_LOOK_MS;
}

static void free_parts(struct link *l)
{
    if (l->receive != NULL)
        nng_aio_free(l->receive);
    if (l->send != NULL)
        nng_aio_free(l->send);
    if (l->offer != NULL)
        nng_aio_free(l->offer);
    nng_stream_free(l->stream);
    buf_done(&l->record);
    buf_done(&l->wire);
    buf_done(&l->preface.bytes);
    tls_free(l->tls);
    free(l);
}

static void finish_when_idle(struct link *l)
{
    if (!l->over || !l->end_seen || l->receiving || l->sending)
        return;
    struct link_handlers h = l->h;
    void *arg = l->arg;
    int code = l->code;
    const char *why = l->why;
    while (l->first != NULL) {
        l->first->queued = false;
        l->first = l->first->next;
    }
    free_parts(l);
    h.ended(arg, code, why);
}

void link_end(struct link *l, int code, const char *why)
{
    if (l->over)
        return;
    l->over = true;
    l->on_receive.is_routine = l->on_send.is_routine = false;
    l->code = code;
    l->why = why;
    nng_stream_close(l->stream);
    mail_post(&l->on_end);
}

static void on_end(void *arg)
{
    struct link *l = arg;
    l->end_seen = true;
    finish_when_idle(l);
}

/* Returns how many bytes the socket took right now, which is nearly always all. nng writes within the call, and would
 * then wake a thread of its own only to say so, and that thread the loop. An operation without a callback wakes nobody.
 * It is cancelled before it is waited for, so the loop never waits for the other side. */
static size_t send_at_once(struct link *l, const nng_iov *iov)
{
    (void)nng_aio_set_iov(l->offer, 1, iov);
    nng_stream_send(l->stream, l->offer);
    nng_aio_cancel(l->offer);
    nng_aio_wait(l->offer);
    return nng_aio_count(l->offer);
}

/* The piece that was under way has left, and with it perhaps a record. */
static void wire_sent(struct link *l)
{
    struct link_out *o = l->first;
    buf_done(&l->wire);
    l->sent += l->piece;
    l->piece = 0;
    if (o == NULL || l->sent < o->bytes.len)
        return;
    l->sent = 0;
    l->send_until = 0;
    l->first = o->next;
    if (l->first == NULL)
        l->last = &l->first;
    o->queued = false;
    if (o != &l->preface)
        l->h.sent(l->arg, o);
}

/* Afterwards all of it has left, or it is `sending`. A long record takes a turn of the loop for each piece. */
static void send_wire(struct link *l)
{
    nng_iov iov = {.iov_buf = l->wire.p + l->wire_at, .iov_len = l->wire.len - l->wire_at};
    if (l->first != NULL && l->first->bytes.len <= CHUNK)
        l->wire_at += send_at_once(l, &iov);
    if (l->wire_at == l->wire.len) {
        wire_sent(l);
        return;
    }
    iov = (nng_iov){.iov_buf = l->wire.p + l->wire_at, .iov_len = l->wire.len - l->wire_at};
    l->sending = true;
    (void)nng_aio_set_iov(l->send, 1, &iov);
    nng_stream_send(l->stream, l->send);
}

/* A copy goes to nng's threads: TLS moves its own bytes when it has more to say. False: there is nothing, or not now.
 */
static bool send_outgoing(struct link *l)
{
    struct bytes outgoing = tls_outgoing(l->tls);
    if (outgoing.len == 0 || l->sending)
        return false;
    buf_init(&l->wire, WIRE_MAX);
    buf_put(&l->wire, outgoing);
    tls_sent(l->tls, outgoing.len);
    l->wire_at = 0;
    if (buf_ok(&l->wire))
        send_wire(l);
    else
        link_end(l, ERR_NOMEM, "out of memory");
    return true;
}

/* nng writes at once what the socket takes, so the alert that says why usually leaves. */
static void tls_ended(struct link *l, int code)
{
    (void)send_outgoing(l);
    if (code == ERR_CLOSED)
        link_end(l, ERR_CLOSED, "the other side closed the connection");
    else
        link_end(l, ERR_TLS, "TLS failed");
}

/* A piece of CHUNK bytes at a time. The time is for all of a record. False: no piece was begun. */
static bool send_piece(struct link *l)
{
    struct link_out *o = l->first;
    if (tls_outgoing(l->tls).len > UNSENT_MAX)
        link_end(l, ERR_CLOSED, "the other side does not read");
    if (l->over)
        return false;
    if (o != NULL && l->send_until == 0)
        l->send_until = due_in(l, l->times->send_ms);
    if (o != NULL && !l->sending && tls_ready(l->tls)) {
        size_t left = o->bytes.len - l->sent, piece = left < CHUNK ? left : CHUNK;
        int rc = tls_write(l->tls, BYTES(o->bytes.p + l->sent, piece), NULL);
        if (rc != 0) {
            tls_ended(l, rc);
            return false;
        }
        l->piece = piece;
    }
    return send_outgoing(l);
}

/* Until something is `sending`, or all has left. */
static void start_send(struct link *l)
{
    while (send_piece(l) && l->first != NULL)
        continue;
}

static void start_receive(struct link *l)
{
    nng_iov iov = {.iov_buf = l->in, .iov_len = sizeof(l->in)};
    l->in_at = 0;
    l->in_len = 0;
    l->receiving = true;
    (void)nng_aio_set_iov(l->receive, 1, &iov);
    nng_stream_recv(l->stream, l->receive);
}

static struct bytes take_bytes(struct link *l, size_t want)
{
    size_t left = l->in_len - l->in_at, n = left < want ? left : want;
    struct bytes view = BYTES(l->in + l->in_at, n);
    l->in_at += n;
    return view;
}

/* The preface, or the head of a record. */
static void take_head(struct link *l)
{
    size_t len = l->opened ? LINK_HEADER_LEN : PREFACE_LEN;
    struct bytes part = take_bytes(l, len - l->head_len);
    memcpy(l->head + l->head_len, part.p, part.len);
    l->head_len += part.len;
    if (l->head_len < len)
        return;
    l->head_len = 0;
    if (!l->opened) {
        if (memcmp(l->head, PREFACE, PREFACE_LEN) != 0) {
            link_end(l, ERR_VERSION, "the other side uses a different protocol");
            return;
        }
        if (tls_level(l->tls) < LEVEL_OLDEST_PEER && !mutant("OLDER_PEER")) {
            link_end(l, ERR_VERSION, "the other side runs a release that is too old");
            return;
        }
        l->opened = l->on_receive.is_routine = l->on_send.is_routine = true;
        l->open_until = 0;
        l->h.opened(l->arg);
        return;
    }
    struct cursor c = {BYTES_OF(l->head)};
    uint32_t want = 0;
    if (cursor_u32be(&c, &want) != 0 || cursor_u64be(&c, &l->number) != 0 || want == 0 || want > RECORD_PEER_MAX)
        link_end(l, ERR_TOO_LONG, "a record is empty or too long");
    else
        l->want = want;
}

static void take_record(struct link *l)
{
    if (!l->begun) {
        if (!l->h.begins(l->arg, l->number, l->want)) {
            l->paused = true;
            return;
        }
        l->begun = true;
        l->record_until = due_in(l, l->times->record_ms);
    }
    if (l->record.len < l->want) {
        buf_put(&l->record, take_bytes(l, l->want - l->record.len));
        if (!buf_ok(&l->record)) {
            link_end(l, ERR_NOMEM, "out of memory");
            return;
        }
    }
    if (l->record.len < l->want)
        return;
    l->record_until = 0;
    if (!l->h.record(l->arg, l->number, buf_view(&l->record))) {
        l->paused = true;
        return;
    }
    l->want = 0;
    l->begun = false;
    buf_done(&l->record);
    buf_init(&l->record, RECORD_PEER_MAX);
}

/* Is there something to go on with? Decrypts more when all of `in` is taken. */
static bool has_input(struct link *l)
{
    if (l->in_at < l->in_len || (l->want > 0 && (!l->begun || l->record.len == l->want)))
        return true;
    l->in_at = 0;
    int rc = tls_read(l->tls, l->in, sizeof(l->in), &l->in_len, NULL);
    if (rc != 0)
        tls_ended(l, rc);
    return rc == 0 && l->in_len > 0;
}

static void read_on(struct link *l)
{
    while (!l->over && !l->paused && has_input(l)) {
        if (l->want == 0)
            take_head(l);
        else
            take_record(l);
    }
    start_send(l);
    if (!l->over && !l->paused)
        start_receive(l);
}

static void feed(struct link *l, struct bytes received)
{
    int rc = tls_feed(l->tls, received, NULL);
    if (rc != 0)
        tls_ended(l, rc);
    else
        read_on(l);
}

/* Returns true if the link can continue after a completed send or receive. Otherwise l may be freed. */
static bool has_succeeded(struct link *l, nng_aio *aio)
{
    int rc = nng_aio_result(aio);
    if (l->over) {
        finish_when_idle(l);
        return false;
    }
    if (rc != 0)
        link_end(l, ERR_CLOSED, nng_strerror(rc));
    return rc == 0;
}

static void on_receive(void *arg)
{
    struct link *l = arg;
    l->receiving = false;
    if (has_succeeded(l, l->receive))
        feed(l, BYTES(l->in, nng_aio_count(l->receive)));
}

unsigned link_level(const struct link *l)
{
    return tls_level(l->tls);
}

void link_resume(struct link *l)
{
    if (l->over || !l->paused)
        return;
    l->paused = false;
    read_on(l);
}

static void on_send(void *arg)
{
    struct link *l = arg;
    l->sending = false;
    if (!has_succeeded(l, l->send))
        return;
    l->wire_at += nng_aio_count(l->send);
    if (l->wire_at < l->wire.len)
        send_wire(l);
    else
        wire_sent(l);
    start_send(l);
}

bool link_send(struct link *l, struct link_out *out)
{
    out->next = NULL;
    out->queued = !l->over;
    if (l->over)
        return false;
    *l->last = out;
    l->last = &out->next;
    start_send(l);
    return true;
}

bool link_leaves(const struct link *l, const struct link_out *out)
{
    return l->first == out && l->sending && l->sent + l->piece == out->bytes.len;
}

int link_frame(struct link_out *out, uint64_t number, struct bytes record)
{
    buf_init(&out->bytes, LINK_HEADER_LEN + RECORD_PEER_MAX);
    buf_u32be(&out->bytes, (uint32_t)record.len);
    buf_u64be(&out->bytes, number);
    buf_put(&out->bytes, record);
    if (buf_ok(&out->bytes))
        return 0;
    buf_done(&out->bytes);
    return ERR_NOMEM;
}

int link_new(struct mailbox *box, void *stream, struct tls_context *tls, const struct link_times *times,
             const struct link_handlers *h, void *arg, struct link **ret)
{
    struct link *l = calloc(1, sizeof(*l));
    if (l == NULL) {
        nng_stream_close(stream);
        nng_stream_free(stream);
        return ERR_NOMEM;
    }
    l->box = box;
    l->h = *h;
    l->times = times;
    l->arg = arg;
    l->stream = stream;
    l->last = &l->first;
    l->on_receive = (struct mail){.on = on_receive, .arg = l, .box = box};
    l->on_send = (struct mail){.on = on_send, .arg = l, .box = box};
    l->on_end = (struct mail){.on = on_end, .arg = l, .box = box};
    buf_init(&l->record, RECORD_PEER_MAX);
    buf_init(&l->preface.bytes, PREFACE_LEN);
    buf_str(&l->preface.bytes, PREFACE);
    if (!buf_ok(&l->preface.bytes) || tls_new(tls, &l->tls) != 0 ||
        nng_aio_alloc(&l->receive, mail_callback, &l->on_receive) != 0 ||
        nng_aio_alloc(&l->send, mail_callback, &l->on_send) != 0 || nng_aio_alloc(&l->offer, NULL, NULL) != 0) {
        nng_stream_close(stream);
        free_parts(l);
        return ERR_NOMEM;
    }
    nng_aio_set_timeout(l->receive, NNG_DURATION_INFINITE); /* times are the loop's: see link_watch */
    nng_aio_set_timeout(l->send, NNG_DURATION_INFINITE);
    nng_aio_set_timeout(l->offer, NNG_DURATION_INFINITE);
    l->open_until = now_of(l) + times->open_ms;
    l->look_ms = next_look_ms(l);
    (void)link_send(l, &l->preface);
    feed(l, BYTES_NONE); /* a client begins its handshake */
    *ret = l;
    return 0;
}

/* What its time is over for by now, or NULL; *ret_due is when the next is. */
static const char *overdue(const struct link *l, uint64_t now, uint64_t *ret_due)
{
    const struct {
        uint64_t until;
        const char *why;
    } table[] = {
        {l->open_until, "no TLS connection in time"},
        {l->record_until, "a record did not arrive completely in time"},
        {l->send_until, "the other side does not read"},
    };
    const char *why = NULL;
    *ret_due = l->look_ms;
    for (size_t i = 0; i < sizeof(table) / sizeof(*table); i++) {
        if (table[i].until != 0 && table[i].until < *ret_due)
            *ret_due = table[i].until;
        if (table[i].until != 0 && table[i].until <= now)
            why = table[i].why;
    }
    return why;
}

uint64_t link_until_ms(const struct link *l)
{
    uint64_t due = UINT64_MAX;
    if (!l->over)
        (void)overdue(l, 0, &due);
    return due;
}

/* nng tells the end of a connection to what is under way at that moment. When nothing is, what is asked next waits for
 * ever; but the kernel then knows no other side any more. */
static bool is_gone(struct link *l)
{
    nng_sockaddr there;
    return nng_stream_get_addr(l->stream, NNG_OPT_REMADDR, &there) != 0;
}

void link_watch(struct link *l)
{
    uint64_t now = now_of(l), due = 0;
    if (l->over)
        return;
    const char *why = overdue(l, now, &due);
    if (why != NULL)
        link_end(l, ERR_CLOSED, why);
    else if (due <= now && is_gone(l))
        link_end(l, ERR_CLOSED, "the connection is gone");
    if (due <= now)
        l->look_ms = next_look_ms(l);
}
